package ledgertest

import (
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

var pauseMatchRows = []row{
	matchRow("no selector", notifier.Pause{}),
	matchRow("a type", notifier.Pause{Type: "digest"}),
	matchRow("a channel", notifier.Pause{Channel: lane.Channel}),
	matchRow("an account", notifier.Pause{Account: lane.Account}),
	matchRow("a tenant", notifier.Pause{Tenant: tenant}),
	matchRow("an order", notifier.Pause{Order: claimFirst}),
	matchRow("several selectors", notifier.Pause{Type: "digest", Channel: lane.Channel, Account: lane.Account, Tenant: tenant}),
	matchRow("a restore", notifier.Pause{Order: claimFirst, Cause: notifier.PauseRewound}),
	matchRow("a restore and a tenant", notifier.Pause{Order: claimFirst, Cause: notifier.PauseRewound, Tenant: tenant}),
}

// matchVariants each change one property that a pause can depend on.
var matchVariants = map[string]func(*ledger.Intent){
	"plain":              func(*ledger.Intent) {},
	"another type":       func(in *ledger.Intent) { in.Type = "code" },
	"another tenant":     func(in *ledger.Intent) { in.Tenant = "bank" },
	"another channel":    func(in *ledger.Intent) { in.Deliveries[0].Lane.Channel = notifier.ChannelFCM },
	"another account":    func(in *ledger.Intent) { in.Deliveries[0].Lane.Account = "other" },
	"high priority":      func(in *ledger.Intent) { in.Deliveries[0].Lane.Priority = notifier.PriorityHigh },
	"bulk priority":      func(in *ledger.Intent) { in.Deliveries[0].Lane.Priority = notifier.PriorityBulk },
	"secret":             func(in *ledger.Intent) { in.Deliveries[0].Terms.Secret = true },
	"short-lived secret": markShortLived,
}

// matchRow checks that, when another pause ends, exactly the deliveries that p.Matches stay paused.
func matchRow(name string, p notifier.Pause) row {
	return row{"the SQL agrees with Matches for " + name, func(w *world) {
		paused := w.acceptPausedVariants("earlier")
		w.advanceClock(time.Microsecond)
		active := w.pause(p)
		paused = append(paused, w.acceptPausedVariants("simultaneous")...)
		w.resume(w.pause(notifier.Pause{Type: "unrelated"}).ID)
		w.sweep(false)
		for _, d := range paused {
			n, err := w.l.Notification(w.ctx, d.Tenant, d.ID.Notification)
			w.noError(err)
			wantEqual(w, d.Key+" is paused", n.Deliveries[0].Reason == notifier.ReasonPaused, active.Matches(&d))
		}
	}}
}

// acceptPausedVariants accepts each of matchVariants in both orders, and requeues the deliveries as paused.
func (w *world) acceptPausedVariants(prefix string) (paused []notifier.Delivery) {
	w.Helper()
	var intents []ledger.Intent
	lanes := map[notifier.Lane]bool{}
	for name, change := range matchVariants {
		for _, order := range []notifier.Order{claimFirst, sendFirst} {
			in := w.newIntent(fmt.Sprintf("%s, %s, %s", prefix, order, name), order, 1)
			in.Type = "digest"
			change(&in)
			intents = append(intents, in)
			lanes[in.Deliveries[0].Lane] = true
		}
	}
	w.accept(intents...)
	var back []ledger.Return
	for l := range lanes {
		leased, err := w.l.Lease(w.ctx, l, len(intents), me)
		w.noError(err)
		for _, d := range leased {
			paused = append(paused, d.Delivery)
			back = append(back, ledger.Return{LeaseID: d.LeaseID(), Reason: notifier.ReasonPaused, After: time.Hour})
		}
	}
	wantEqual(w, "leases", len(paused), len(intents))
	_, err := w.l.Return(w.ctx, me, back)
	w.noError(err)
	return paused
}
