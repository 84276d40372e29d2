package growth

import (
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// addSuppressions adds, for each notification, a recorded STOP with its tenant's suppression, and an import into the
// tenant whose traffic is measured. Some imports are removed again.
func (r *run) addSuppressions(intents []ledger.Intent, from int) {
	var list []notifier.Suppression
	for i := range intents {
		number := notifier.Address{Value: fmt.Sprintf("+1212%07d", from+i)}
		list = append(list,
			notifier.Suppression{Address: number, Channel: notifier.ChannelSMS, Cause: "opt_out"},
			notifier.Suppression{Tenant: intents[i].Tenant, Address: number, Channel: notifier.ChannelSMS, Cause: notifier.CauseStop, By: notifier.ByProvider},
			notifier.Suppression{Tenant: "shop", Address: number, Cause: notifier.CauseStop, By: "import"},
			notifier.Suppression{Tenant: "shop", Address: number, Cause: notifier.CauseOperator, By: "import"})
	}
	r.check(store.New(r.Ledger).SuppressMany(r.t.Context(), list))
	removed, err := r.Suppressions(r.t.Context(), notifier.SuppressionFilter{Tenant: "shop", Cause: notifier.CauseOperator, Limit: len(intents) / 4})
	r.check(err)
	for _, s := range removed {
		_, _, err := r.Unsuppress(r.t.Context(), s.Tenant, s.ID, "ann", "")
		r.check(err)
	}
}

// sms returns a delivery to the number that replied last.
func (r *run) sms() notifier.Delivery {
	return notifier.Delivery{ID: notifier.DeliveryID{Notification: notifier.ID{1}}, Tenant: "shop", Type: "note", Recipient: "u_1", Lane: otherLane,
		Address: notifier.Address{Value: fmt.Sprintf("+1555%07d", 990_000+r.replies)}}
}

// stop records a STOP, and blocks an SMS with it. It omits the search for tenants, which has a time limit.
func (r *run) stop() {
	r.replies++
	l := ledger.Leased{Delivery: r.sms()}
	_, err := r.suppressions.RecordOptOut(r.t.Context(), &notifier.Receipt{Channel: otherLane.Channel, Account: otherLane.Account, Address: l.Address.Value})
	r.check(err)
	if _, err := r.suppressions.ApplyReplies(r.t.Context(), &l); err != nil || l.Suppressed == "" {
		r.t.Fatalf("the SMS after a STOP is not suppressed: %v", err)
	}
}

func (r *run) start() {
	r.check(r.suppressions.OptIn(r.t.Context(), &notifier.Receipt{Channel: otherLane.Channel, Account: otherLane.Account, Address: r.sms().Address.Value}, ""))
}

func (r *run) checkBackup() {
	if held, err := r.suppressions.OptedOutAtProvider(r.t.Context(), new(r.sms()), "backup"); held || err != nil {
		r.t.Fatalf("the backup is held after a START: %v", err)
	}
}

// listLastPages lists suppressions and notifications with a cursor that follows every row. A query that filters by its
// cursor, instead of starting there, reads all earlier pages.
func (r *run) listLastPages() {
	cursor := notifier.NewID(r.clock.Now().Add(-2*time.Hour), 0, [8]byte{})
	for _, ended := range []bool{false, true} {
		_, err := r.Suppressions(r.t.Context(), notifier.SuppressionFilter{Tenant: "shop", Ended: ended, Before: notifier.SuppressionID(cursor), Limit: batch})
		r.check(err)
	}
	for _, state := range []notifier.State{"", notifier.StatePending, notifier.StateDead} {
		_, err := r.Search(r.t.Context(), notifier.Search{Tenant: "shop", Filter: notifier.Filter{State: state}, Before: cursor, Limit: batch})
		r.check(err)
	}
}
