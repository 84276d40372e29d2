package postgres_test

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A failover can lose the lookup rows whose IDs a node has cached.
func TestAccept_AfterLookupRowsAreLost(t *testing.T) {
	t.Parallel()
	server := servertest.NewPostgres(t)
	url := server.Database(t)
	if _, err := postgres.Migrate(t.Context(), url); err != nil {
		t.Fatal(err)
	}
	l := openTestLedger(t, url)
	if _, err := l.Accept(t.Context(), newIntents("lost", 1, notifier.OrderSendFirst)); err != nil {
		t.Fatal(err)
	}
	execSQL(t, url, `TRUNCATE queue, flow, lane, terms, policy`)
	if err := server.Restart(); err != nil {
		t.Fatal(err)
	}
	kept := newIntents("kept", 1, notifier.OrderSendFirst)
	testkit.Eventually(t, "the ledger reconnects", func() bool { _, err := l.Accept(t.Context(), kept); return err == nil })
	leased, err := openTestLedger(t, url).Lease(t.Context(), kept[0].Deliveries[0].Lane, 10, "me")
	if err != nil || len(leased) != 1 || leased[0].Key != kept[0].Key {
		t.Errorf("another node leased %d deliveries, %v; want the new one", len(leased), err)
	}
}
