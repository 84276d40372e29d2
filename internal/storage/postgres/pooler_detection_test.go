package postgres

import (
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

// With two backends in rotation, two clients that take turns always get the same one each.
func TestDetectPooler_RoundRobin(t *testing.T) {
	t.Parallel()
	server := servertest.SharedPostgres(t)
	for mode, want := range map[string]pooler{"session": poolsSessions, "transaction": poolsTransactions} {
		url := servertest.NewPgBouncer(t, server, "pool_mode = "+mode, "server_round_robin = 1").URL(server.URL())
		for _, backends := range []int{1, 2, 3, 12} {
			openBackends(t, url, backends)
			if got, err := detectPooler(t.Context(), url); err != nil || got != want {
				t.Errorf("%s mode with %d backends: got %d, %v, want %d", mode, backends, got, err, want)
			}
		}
	}
}

// openBackends leaves a pooler with n idle server connections.
func openBackends(t *testing.T, url string, n int) {
	t.Helper()
	for range n {
		c, err := pgx.Connect(t.Context(), url)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close(t.Context())
		tx, err := c.Begin(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = tx.Rollback(t.Context()) }()
	}
}
