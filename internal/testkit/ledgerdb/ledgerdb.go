// Package ledgerdb gives tests Postgres ledgers that are already migrated. Copying a database takes a fraction of the
// time to migrate one and create its partitions.
package ledgerdb

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

// template is the database that New copies. It must have no connections.
var template struct {
	once sync.Once
	url  string
	err  error
}

// New returns the URL of an empty ledger on the shared server, with its own ID and link secret. Pass postgres.Migrate
// as migrate.
func New(t testing.TB, migrate func(ctx context.Context, url string) ([]string, error)) string {
	t.Helper()
	server := servertest.SharedPostgres(t)
	template.once.Do(func() {
		if template.url, template.err = server.CreateDatabase(); template.err != nil {
			return
		}
		if _, template.err = migrate(t.Context(), template.url); template.err == nil {
			template.err = exec(t.Context(), template.url, `SELECT make_partitions(current_date - 1, current_date + 7)`)
		}
	})
	if template.err != nil {
		t.Fatalf("create the template ledger: %v", template.err)
	}
	url, err := server.CopyDatabase(template.url)
	if err == nil {
		err = exec(t.Context(), url, `UPDATE meta SET ledger_id = DEFAULT, created_at = DEFAULT; UPDATE link_secret SET secret = DEFAULT`)
	}
	if err != nil {
		t.Fatalf("copy the template ledger: %v", err)
	}
	return url
}

func exec(ctx context.Context, url, statements string) error {
	c, err := pgx.Connect(ctx, url)
	if err != nil {
		return err
	}
	_, err = c.Exec(ctx, statements)
	return errors.Join(err, c.Close(ctx))
}
