package postgres_test

import (
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/ledger/postgres"
)

// Finishing locks out release 0.5.0, whose own features work before that.
func TestFinishUpgrade_FromThePreviousRelease(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), privateDatabase(t)
	execSQL(t, url, `ALTER TABLE q DROP CONSTRAINT upgrade_this_node; DELETE FROM schema_version WHERE version = 898`)
	l, old := openTestLedger(t, url), connectDirectly(t, url)
	wantRecords := func(want bool) {
		t.Helper()
		caps, _ := l.LatestUpgradeFinished(ctx)
		if got, err := l.AllowsOptOutRecords(ctx); err != nil || got != want || !caps {
			t.Errorf("got opt-out records %t, caps %t, %v; want %t, true", got, caps, err, want)
		}
	}
	wantRecords(false)
	if _, err := old.Exec(ctx, `SET application_name = 'notifier/4 read'`); err != nil {
		t.Fatal(err)
	}
	for _, force := range []bool{false, true} {
		if _, err := postgres.FinishUpgrade(ctx, url, force); (err == nil) != force {
			t.Fatalf("force %t: got %v", force, err)
		}
	}
	wantRecords(true)
	if _, err := l.Accept(ctx, newIntents("k", 1, notifier.OrderSendFirst)); err != nil {
		t.Fatal(err)
	}
	_, err := old.Exec(ctx, `UPDATE q SET status = 1, fence = 1, owner = 'old', ended = 'level4', leased_at = now(), lease_until = now()`)
	if err == nil || !strings.Contains(err.Error(), "upgrade_this_node") {
		t.Errorf("a lease by the previous release: got %v, want it refused", err)
	}
}

// "make upgrade" tests the same with a real binary of the previous release.
func TestFinishUpgrade(t *testing.T) {
	t.Parallel()
	const earlierLease = `UPDATE q SET status = 1, fence = 1, owner = 'old', ended = '', leased_at = now(), lease_until = now() WHERE status = 0`
	ctx, url := t.Context(), privateDatabase(t)
	wantError := func(err error, text string) {
		t.Helper()
		if text == "" && err != nil || text != "" && (err == nil || !strings.Contains(err.Error(), text)) {
			t.Fatalf("got error %v, want %q", err, text)
		}
	}
	if already, err := postgres.FinishUpgrade(ctx, url, false); err != nil || !already {
		t.Fatalf("new ledger: got %t, %v; want it finished", already, err)
	}
	execSQL(t, url, `ALTER TABLE q DROP CONSTRAINT upgrade_this_node; ALTER TABLE later DROP CONSTRAINT upgrade_this_node;
		DROP TABLE entity, route; DELETE FROM schema_version WHERE version >= 898 OR name >= 'schema/0014'`)
	_, err := postgres.FinishUpgrade(ctx, url, false)
	wantError(err, `run "notifier migrate"`)
	_, err = postgres.Migrate(ctx, url)
	wantError(err, "")

	l := openTestLedger(t, nodeRoleURL(t, url))
	versioned := newIntents("new", 1, notifier.OrderSendFirst)
	versioned[0].Version, versioned[0].Deliveries[0].Terms.Versioned = 1, true
	_, err = l.Accept(ctx, versioned)
	wantError(err, "migrate -finish")
	stored, err := l.Accept(ctx, newIntents("plain", 1, notifier.OrderSendFirst))
	wantError(err, "")

	wantFailover := func(want bool) {
		t.Helper()
		if got, err := l.AllowsFailover(ctx); err != nil || got != want {
			t.Errorf("failover: got %t, %v; want %t", got, err, want)
		}
	}
	execSQL(t, url, `INSERT INTO schema_version (version, name) VALUES (1002, 'finished upgrade')`) // by the previous release
	wantFailover(false)

	old := connectDirectly(t, url)
	_, err = old.Exec(ctx, `SET application_name = 'notifier'; `+earlierLease)
	wantError(err, "")
	_, err = postgres.FinishUpgrade(ctx, url, false)
	wantError(err, "still connected")
	_, err = postgres.FinishUpgrade(ctx, url, true)
	wantError(err, "")

	wantFailover(true)
	_, err = l.Accept(ctx, versioned)
	wantError(err, "")
	_, err = old.Exec(ctx, earlierLease)
	wantError(err, "upgrade_this_node")
	// The lease that the earlier release left behind can be cancelled and swept.
	_, err = l.Cancel(ctx, "shop", []notifier.DeliveryID{{Notification: stored[0].ID}}, notifier.ReasonCaller)
	wantError(err, "")
	if swept, err := l.Sweep(ctx, 10, true); err != nil || len(swept) != 1 {
		t.Errorf("sweep: got %v, %v; want one delivery", swept, err)
	}
	if leased, err := l.Lease(ctx, busyLane, 10, "any owner name"); err != nil || len(leased) != 1 || leased[0].Fence != 1 {
		t.Errorf("lease: got %v, %v; want one first lease", leased, err)
	}
	checkInvariants(t, l)
}
