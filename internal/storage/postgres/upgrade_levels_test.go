package postgres_test

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
)

// Releases up to 0.21.0 ran finishUpgradeSQL on a new ledger and for "migrate -finish", so existing ledgers have its
// constraints and rows. A ledger whose upgrade was never finished has neither, or those of an earlier level.
const (
	upgradeConstraintsSQL = `ALTER TABLE later ADD CONSTRAINT upgrade_this_node CHECK (fence > 0 OR reason <> 'due' OR ended <> '') NOT VALID;
		ALTER TABLE q ADD CONSTRAINT upgrade_this_node CHECK (status = 0 OR ended NOT IN ('', 'level2', 'level3', 'level4') OR cancel <> '') NOT VALID`
	finishUpgradeSQL = upgradeConstraintsSQL + `;
		INSERT INTO schema_version (version, name) SELECT unnest(ARRAY[1002, 903, 899, 898]), 'finished upgrade'`
)

// Every feature works, whatever upgrade level a ledger has stored. TestLedger runs the conformance suite with the
// constraints and without the rows.
func TestOpen_IgnoresStoredUpgradeLevels(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]string{
		"finished":        finishUpgradeSQL,
		"at an old level": `INSERT INTO schema_version (version, name) VALUES (1002, 'finished upgrade')`,
		"never finished":  `DELETE FROM schema_version WHERE version >= 898`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, url := t.Context(), privateDatabase(t)
			must := func(_ any, err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			execSQL(t, url, prepare)
			if applied, err := postgres.Migrate(ctx, url); err != nil || len(applied) > 0 {
				t.Fatalf("migrate: got %q, %v; want nothing applied", applied, err)
			}
			l := openTestLedger(t, nodeRoleURL(t, url))
			in := newIntents("k", 1, notifier.OrderSendFirst)
			in[0].Version = 1
			in[0].Deliveries[0].Terms.Versioned = true
			must(l.Accept(ctx, in))
			reject := func(wantKeyRevision int) notifier.DeliveryID {
				t.Helper()
				leased, err := l.Lease(ctx, busyLane, 10, "me")
				if err != nil || len(leased) != 1 || leased[0].Terms.KeyRevision != wantKeyRevision {
					t.Fatalf("got %+v, %v; want one delivery with the key revision %d", leased, err, wantKeyRevision)
				}
				must(l.Complete(ctx, "me", []ledger.Completion{{LeaseID: leased[0].LeaseID(), State: notifier.StateRejected,
					Reason: notifier.ReasonRefused, Called: true, Attempt: ledger.Attempt{Outcome: notifier.OutcomeRejected}}}))
				return leased[0].ID
			}
			id := reject(0)
			must(action.Only(l.RedriveMany(ctx, "shop", []notifier.DeliveryID{id}, notifier.Redrive{})))
			reject(1)

			must(nil, l.RegisterFeeds(ctx, []string{"shop"}))
			must(l.Unsubscribe(ctx, notifier.Suppression{Tenant: "shop", Recipient: "u_42", Cause: notifier.CauseUnsubscribe}, id))
			if got, err := l.PublishEvents(ctx, 10); err != nil || got != 1 {
				t.Errorf("got %d events, %v; want the unsubscribe", got, err)
			}
			must(l.Erase(ctx, []notifier.ID{id.Notification}))
			if n, err := l.Notification(ctx, "shop", id.Notification); err != nil || n.Recipient != "" {
				t.Errorf("got %+v, %v; want the recipient erased", n, err)
			}
			checkInvariants(t, l)
		})
	}
}
