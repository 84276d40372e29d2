package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/notifier/notifier/internal/cli/draft"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/text/textfile"
)

var envAdmin = envVar{"NOTIFIER_ADMIN_URL", "the Postgres URL of a superuser, or of a managed service's administrator"}

// ledgerURLFile is the file beside the configuration that holds the nodes' URL.
const ledgerURLFile = "ledger-url"

// setupPostgres creates a database, its roles and a ledger.
func (c command) setupPostgres(ctx context.Context, p *process, args []string) (err error) {
	f := c.flags()
	configFile := f.String("config", configName, "write "+ledgerURLFile+" beside this configuration `FILE`")
	s := postgres.Setup{}
	f.StringVar(&s.Database, "database", "notifier", "the `name` of the new database, with which the names of its roles start")
	from := defineNonEmpty(f, "from", "restore this backup `FILE` instead of creating an empty ledger")
	if _, err := c.parse(f, args); err != nil {
		return err
	}
	if err := postgres.CheckDatabaseName(s.Database); err != nil {
		return usageErrorf("setup-postgres: -database %v", err)
	}
	if s.AdminURL, err = readPostgresVariable(p, envAdmin); err != nil {
		return err
	}
	if s.AdminURL == "" {
		return usageErrorf("setup-postgres: set %s to %s, such as postgres://postgres:PASSWORD@db.internal/postgres", envAdmin.name, envAdmin.about)
	}
	if *from != "" {
		if s.From, err = postgres.OpenDump(ctx, *from); err != nil {
			return err
		}
	}
	path := filepath.Join(filepath.Dir(*configFile), ledgerURLFile)
	if s.NodeURL, err = readNodeURL(path); err != nil {
		return err
	}
	var file *draft.File
	if s.NodeURL == "" {
		if file, err = beginNodeURL(ctx, path); err != nil {
			return err
		}
		defer file.Discard()
	}

	step, done := p.showSteps("setup-postgres", "connecting")
	s.Progress = step
	s.Deliver = func(ownerURL, nodeURL string) error {
		done()
		return deliverURLs(p, file, path, ownerURL, nodeURL)
	}
	changed, err := s.Run(ctx)
	done()
	switch {
	case errors.Is(err, postgres.ErrOtherNodeURL):
		return fmt.Errorf("%s exists, and %w: run the command in a copy of the project without that file, or move the file away if no node needs it", path, err)
	case err != nil:
		return err
	case !changed:
		fmt.Fprintf(p.stdout, "nothing to do: the database %s is set up, and %s works\n", s.Database, path)
		return nil
	case s.From != nil:
		fmt.Fprintf(p.stdout, "restored the database %s from %s; the nodes will start with a ledger_rewound pause\n", s.Database, *from)
	default:
		fmt.Fprintf(p.stdout, "created the database %s\n", s.Database)
	}
	if s.NodeURL == "" {
		fmt.Fprintf(p.stdout, "next: set \"ledger: file:%s\" in %s, and copy both files to every node of this ledger\n", ledgerURLFile, *configFile)
	}
	return nil
}

// readNodeURL returns "" if the file is missing.
func readNodeURL(path string) (string, error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	text, err := textfile.UTF8(content)
	if address := strings.TrimSpace(string(text)); err == nil && address != "" {
		return address, nil
	}
	return "", fmt.Errorf("%s exists, but holds no URL: remove it and rerun the command", path)
}

// beginNodeURL creates the draft of the file before the database changes. In a setgid directory, the server reads the file
// through its group.
func beginNodeURL(ctx context.Context, path string) (*draft.File, error) {
	file, err := draft.Begin(ctx, path)
	if err != nil {
		return nil, err
	}
	if _, err = os.Lstat(path); err == nil {
		err = fmt.Errorf("%s has appeared meanwhile, or is a broken link: check it, and rerun the command", path)
	} else {
		_, err = file.Write(make([]byte, 1)) // fails on a full disk
	}
	if dir, statErr := os.Stat(filepath.Dir(path)); err == nil && statErr == nil && dir.Mode()&fs.ModeSetgid != 0 {
		err = file.Chmod(0o640)
	}
	if err != nil {
		file.Discard()
		return nil, err
	}
	return file, nil
}

// deliverURLs prints the owner's URL before the nodes' file gets its name, because no later run can print it.
func deliverURLs(p *process, file *draft.File, path, ownerURL, nodeURL string) error {
	if _, err := file.WriteAt([]byte(nodeURL+"\n"), 0); err != nil {
		return err
	}
	const text = "Store the owner's URL securely, for migrate, backup and restore. It will not be shown again:\n\n  export %s='%s'\n\n"
	if _, err := fmt.Fprintf(p.stdout, text, envOwner.name, ownerURL); err != nil {
		return fmt.Errorf("print the owner's URL: %w", err)
	}
	if err := file.Commit(path); err != nil {
		return err
	}
	fmt.Fprintf(p.stdout, "wrote the nodes' URL to %s\n", path)
	return nil
}
