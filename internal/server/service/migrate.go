package service

import (
	"context"
	"errors"
	"fmt"
	"syscall"

	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/ledger/postgres"
)

// Migrate updates the schema of a Postgres ledger. It returns the names of the applied migrations,
// even if a later one failed.
func Migrate(ctx context.Context, c *config.Settings) (applied []string, err error) {
	applied, err = postgres.Migrate(ctx, c.Ledger)
	return applied, withLedgerAdvice(c, err)
}

// FinishUpgrade locks nodes of earlier releases out of a Postgres ledger. See
// postgres.FinishUpgrade.
func FinishUpgrade(ctx context.Context, c *config.Settings, force bool) (already bool, err error) {
	already, err = postgres.FinishUpgrade(ctx, c.Ledger, force)
	return already, withLedgerAdvice(c, err)
}

// CaptureEvents installs or removes the triggers of the event feed in a Postgres ledger.
func CaptureEvents(ctx context.Context, c *config.Settings, enable bool) error {
	return withLedgerAdvice(c, postgres.CaptureEvents(ctx, c.Ledger, enable))
}

// withLedgerAdvice replaces the driver's "connection refused" error, which has a line for each
// address, with one line that includes the remedy.
func withLedgerAdvice(c *config.Settings, err error) error {
	if errors.Is(err, syscall.ECONNREFUSED) {
		return fmt.Errorf("the ledger at %s: connection refused: start Postgres there, or set another ledger in %s", config.Place(c.Ledger), config.FileName)
	}
	return err
}
