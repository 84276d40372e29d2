package postgres_test

import (
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
)

// A ledger from before operator actions keeps its data when migrated, and then supports redrives.
func TestMigrate_FromBeforeOperatorActions(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	l := openTestLedger(t, url)
	stored, err := l.Accept(t.Context(), newIntents("a", 2, notifier.OrderSendFirst))
	if err != nil {
		t.Fatal(err)
	}
	id := notifier.DeliveryID{Notification: stored[0].ID}
	before, err := l.Notification(t.Context(), "shop", id.Notification)
	if err != nil {
		t.Fatal(err)
	}
	execSQL(t, url, revertSearchSchemaSQL)
	execSQL(t, url, `ALTER TABLE delivery DROP COLUMN redrive_of; ALTER TABLE evidence DROP COLUMN person, DROP COLUMN why;
		DELETE FROM schema_version WHERE version = 10`)
	all, err := filepath.Glob("schema/*.sql")
	if err != nil {
		t.Fatal(err)
	}
	if applied, err := postgres.Migrate(t.Context(), url); err != nil || len(applied) != len(all)-9 {
		t.Fatalf("got %q, %v, want every migration after the ninth", applied, err)
	}
	l = openTestLedger(t, url)
	after, err := l.Notification(t.Context(), "shop", id.Notification)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(before, after); diff != "" {
		t.Errorf("read after the migration (-before +after):\n%s", diff)
	}
	leased, err := l.Lease(t.Context(), busyLane, 2, "me")
	if err != nil || len(leased) != 2 {
		t.Fatalf("lease: got %d, %v", len(leased), err)
	}
	for i := range leased {
		if _, err := l.Complete(t.Context(), "me", []ledger.Completion{{LeaseID: leased[i].LeaseID(), State: notifier.StateDead}}); err != nil {
			t.Fatal(err)
		}
	}
	if made, err := action.Only(l.RedriveMany(t.Context(), "shop", []notifier.DeliveryID{id}, notifier.Redrive{By: "ann"})); err != nil || made.ID.Ordinal != 1 {
		t.Errorf("redrive: got %+v, %v, want the second delivery", made, err)
	}
	checkInvariants(t, l)
}
