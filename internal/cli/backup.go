package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"

	"github.com/notifier/notifier/ledger/sqlite"
)

// backup copies the SQLite ledger to a new file or to standard output.
func (c command) backup(ctx context.Context, p *process, args []string) error {
	f := c.flags()
	var from projectFlags
	from.define(f, false)
	got, err := c.parse(f, args, "FILE")
	if err != nil {
		return err
	}
	cfg, err := from.readSettings(p.getenv)
	if err != nil {
		return err
	}
	write := func(w io.Writer) error {
		buffered := bufio.NewWriterSize(w, 1<<20)
		if err := sqlite.Backup(ctx, cfg.LedgerFile, buffered); err != nil {
			return fmt.Errorf("back up %s: %w", cfg.LedgerFile, err)
		}
		return buffered.Flush()
	}
	switch {
	case cfg.LedgerFile == "":
		return errors.New("backup copies only a SQLite ledger: use pg_dump or pg_basebackup for Postgres")
	case got[0] == "":
		return usageErrorf("backup requires a file name, or - for standard output")
	case got[0] != "-":
		if err = createAtomically(got[0], write); err == nil {
			fmt.Fprintf(p.stdout, "backed up %s to %s\n", cfg.LedgerFile, got[0])
		}
		return err
	case p.interactive && isTerminal(p.stdout):
		return usageErrorf("a terminal would corrupt the backup: redirect standard output, and do not pass -t to docker or kubectl")
	}
	return write(p.stdout)
}

// createAtomically creates a private file that appears only when it is complete and durable. It refuses an existing
// name, which could be a ledger.
func createAtomically(name string, write func(io.Writer) error) error {
	if _, err := os.Lstat(name); err == nil {
		return fmt.Errorf("%s already exists: remove it or choose another name", name)
	}
	f, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+".*.partial")
	if err != nil {
		return fmt.Errorf("create %s: %w", name, err)
	}
	defer os.Remove(f.Name())
	if err := errors.Join(write(f), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), name); err != nil || runtime.GOOS == "windows" { // Windows cannot sync a directory
		return err
	}
	dir, err := os.Open(filepath.Dir(name))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
