package postgres_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

func newsletters(prefix string, n int) []ledger.Intent {
	intents := newIntents(prefix, n, notifier.OrderSendFirst)
	for i := range intents {
		ledgertest.UseNewsletter(&intents[i], 1)
	}
	return intents
}

// The deletion runs while an accept has found an unused dictionary in place, but has not committed its delivery.
func TestDictionary_DeletionDuringAnAccept(t *testing.T) {
	t.Parallel()
	d := &steppedDatabase{t: t, url: privateDatabase(t)}
	l := openTestLedger(t, d.url)
	d.must(l.Erase(t.Context(), []notifier.ID{sendIntents(t, l, newsletters("first", 1))[0].ID.Notification}, ""))
	execSQL(t, d.url, `CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';
		CREATE CONSTRAINT TRIGGER stall AFTER INSERT ON idem INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION stall()`)
	blocker := connectDirectly(t, d.url)
	d.must(blocker.Exec(t.Context(), `SELECT pg_advisory_lock(1)`))
	intents, accepted := newsletters("second", 1), make(chan error, 1)
	go func() {
		_, err := l.Accept(t.Context(), intents)
		accepted <- err
	}()
	testkit.Eventually(t, "the accept is about to commit", func() (waits bool) {
		const find = `SELECT EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory' AND NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid)))`
		d.must(nil, blocker.QueryRow(t.Context(), find).Scan(&waits))
		return waits
	})
	other := openTestLedger(t, d.url)
	d.must(nil, ledgertest.RunJobs(t.Context(), other.Housekeeping()))
	d.must(blocker.Exec(t.Context(), `SELECT pg_advisory_unlock(1)`))
	d.must(nil, <-accepted)
	leased, err := other.Lease(t.Context(), busyLane, 1, "me")
	if err != nil || len(leased) != 1 || !bytes.Equal(leased[0].Content, intents[0].Deliveries[0].Content) {
		t.Errorf("got %d leases, %v; want one with the content", len(leased), err)
	}
}

// Only a missing dictionary makes content corrupt. A failed query for it must not end the delivery.
func TestDictionary_Unreadable(t *testing.T) {
	t.Parallel()
	d := &steppedDatabase{t: t, url: privateDatabase(t)}
	l := openTestLedger(t, nodeRoleURL(t, d.url))
	d.must(l.Accept(t.Context(), newsletters("k", 2)))
	execSQL(t, d.url, `REVOKE SELECT ON dictionary FROM notifier_node`)
	if leased, err := l.Lease(t.Context(), busyLane, 1, "me"); err == nil {
		t.Errorf("without the privilege: got %d leases and no error", len(leased))
	}
	execSQL(t, d.url, `GRANT SELECT ON dictionary TO notifier_node; DELETE FROM dictionary`)
	leased, err := l.Lease(t.Context(), busyLane, 1, "me")
	if err != nil || len(leased) != 1 || !errors.Is(leased[0].Unreadable, corrupt.Err) {
		t.Errorf("without the dictionary: got %d leases, %v; want a corrupt one", len(leased), err)
	}
}
