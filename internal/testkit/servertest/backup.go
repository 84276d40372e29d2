package servertest

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

// BaseBackup writes a backup of the running server, including the WAL needed to restore it, to dir.
// The directory must be empty or missing.
func (p *Postgres) BaseBackup(dir string) error { return p.BaseBackupWith(dir) }

// BaseBackupWith is like BaseBackup, with further options for pg_basebackup. If dir is os.DevNull, the backup is
// streamed and discarded, which loads the server as a backup to another host does.
func (p *Postgres) BaseBackupWith(dir string, options ...string) error {
	binary, err := findProgram("pg_basebackup")
	if err != nil {
		return reportError(p.tb, err)
	}
	cmd := exec.Command(binary, "--pgdata", dir, "--dbname", p.URL(),
		"--checkpoint", "fast", "--wal-method", "fetch", "--no-sync", "--no-manifest")
	cmd.Args, cmd.Env = append(cmd.Args, options...), append(os.Environ(), "LC_ALL=C")
	if dir == os.DevNull {
		cmd.Args = append(cmd.Args, "--pgdata", "-", "--format", "tar")
		discard, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
		if err != nil {
			return reportError(p.tb, err)
		}
		defer discard.Close()
		cmd.Stdout = discard
	}
	if out, err := combinedOutput(cmd); err != nil {
		return reportError(p.tb, fmt.Errorf("back up Postgres: %w\n%s", err, out))
	}
	return nil
}

// RestoreFrom kills the server if it is running, restores a base backup and starts it on the same
// port. Later commits are lost. The system identifier and timeline do not change.
func (p *Postgres) RestoreFrom(dir string) error { return reportError(p.tb, p.restoreBackup(dir)) }

func (p *Postgres) restoreBackup(dir string) error {
	if err := p.proc.stop(syscall.SIGKILL); err != nil {
		return err
	}
	if err := removeAll(p.data); err != nil {
		return err
	}
	if err := copyTree(dir, p.data, p.owner); err != nil {
		return fmt.Errorf("restore Postgres: %w", err)
	}
	return p.startAfterCrash()
}

// RestoreDump loads a "pg_dump -Fc" file into the empty database at a URL.
func (p *Postgres) RestoreDump(database, file string) error {
	binary, err := findProgram("pg_restore")
	if err != nil {
		return reportError(p.tb, err)
	}
	cmd := exec.Command(binary, "--dbname", database, "--no-owner", "--exit-on-error", file)
	cmd.Env = append(os.Environ(), "LC_ALL=C")
	if out, err := combinedOutput(cmd); err != nil {
		return reportError(p.tb, fmt.Errorf("restore %s: %w\n%s", file, err, out))
	}
	return nil
}
