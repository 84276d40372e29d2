package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/storage/postgres"
)

var envOwner = envVar{"NOTIFIER_OWNER_URL", "the Postgres URL of the ledger's owner (default: the setting ledger)"}

// readOwnerSettings returns the ledger for the commands that act as its owner. With Postgres, cfg.Ledger is the owner's URL,
// and nodeURL is the configured one, which can be empty. It reads no other secret.
func (f *projectFlags) readOwnerSettings(ctx context.Context, p *process) (cfg *config.Settings, nodeURL string, err error) {
	ownerURL, err := readPostgresVariable(p, envOwner)
	if err != nil {
		return nil, "", err
	}
	f.Required = wasSet(f.set, "config")
	if cfg, err = config.ReadLedger(f.Sources, ownerURL != "", p.getenv); err != nil {
		return nil, "", err
	}
	nodeURL = cfg.Ledger
	switch {
	case ownerURL == "":
		return cfg, nodeURL, nil
	case cfg.Source == "":
		return nil, "", fmt.Errorf("%s is set, but this directory has no %s: pass the nodes' configuration with -config", envOwner.name, f.File)
	case cfg.LedgerFile != "":
		return nil, "", fmt.Errorf("%s is set, but the ledger in %s is SQLite: unset the variable, or correct the setting ledger", envOwner.name, f.File)
	}
	cfg.Ledger = ownerURL
	if nodeURL == "" {
		return cfg, "", nil
	}
	switch another, err := postgres.ReachesAnotherLedger(ctx, nodeURL, ownerURL); {
	case errors.Is(err, postgres.ErrUnreachable):
		fmt.Fprintf(p.stderr, "warning: using %s without comparing it to the ledger in %s: %s\n", envOwner.name, f.File, errorLine(err))
	case err != nil:
		return nil, "", fmt.Errorf("%s: %w", envOwner.name, err)
	case another:
		return nil, "", fmt.Errorf("%s leads to %s, but %s has another ledger, at %s: correct one of them",
			envOwner.name, config.Place(ownerURL), f.File, config.Place(nodeURL))
	}
	return cfg, nodeURL, nil
}

// readPostgresVariable returns "" if the variable is not set.
func readPostgresVariable(p *process, v envVar) (string, error) {
	address := strings.TrimSpace(p.getenv(v.name))
	if address == "" {
		return "", nil
	}
	if scheme, _, _ := strings.Cut(address, "://"); scheme != "postgres" && scheme != "postgresql" {
		return "", usageErrorf("%s: must be a URL such as postgres://USER:PASSWORD@HOST/DATABASE", v.name)
	}
	if err := postgres.CheckURL(address); err != nil {
		return "", usageErrorf("%s: %v", v.name, err)
	}
	return address, nil
}

// showSteps returns a function that prints each step of a long command and, on a terminal, the elapsed time. The caller
// must print nothing else until it calls done, which is idempotent.
func (p *process) showSteps(command, first string) (step func(string), done func()) {
	began := time.Now()
	stop := p.showProgress(began, "%s: %s", command, first)
	done = func() {
		stop()
		stop = func() {}
	}
	return func(name string) {
		done()
		fmt.Fprintf(p.stderr, "%s: %s\n", command, name)
		stop = p.showProgress(began, "elapsed")
	}, done
}
