package ledgertest

import (
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func markShortLived(in *ledger.Intent) {
	for i := range in.Deliveries {
		in.Deliveries[i].Terms.Secret = true
		in.Deliveries[i].Terms.ShortLived = true
	}
}

// wantKeptAfter advances the clock, runs the housekeeping jobs, and checks which deliveries still have their content.
func (w *world) wantKeptAfter(d time.Duration, want map[notifier.DeliveryID]bool) {
	w.Helper()
	w.advanceClock(d)
	w.noError(RunJobs(w.ctx, w.l.Housekeeping()))
	for id, kept := range want {
		stored, err := w.l.StoredDelivery(w.ctx, tenant, id)
		w.noError(err)
		wantEqual(w, id.String()+" has content", stored.Content != nil, kept)
	}
}

var secretRows = []row{
	{"only a short-lived secret is erased at its expiry, and its replay sends nothing", func(w *world) {
		code, statement := w.newIntent("code", sendFirst, 2), w.newIntent("statement", sendFirst, 1)
		markShortLived(&code)
		statement.Deliveries[0].Terms.Secret = true
		stored := w.accept(statement, code, code)
		for _, l := range w.lease(9, me) {
			w.complete(me, w.sentCompletion(l.LeaseID()))
		}
		other := notifier.DeliveryID{Notification: stored[0].ID}
		first, second := notifier.DeliveryID{Notification: stored[1].ID}, notifier.DeliveryID{Notification: stored[1].ID, Ordinal: 1}
		w.wantKeptAfter(expiry-time.Second, map[notifier.DeliveryID]bool{first: true, second: true, other: true})
		w.wantKeptAfter(time.Second, map[notifier.DeliveryID]bool{first: false, second: false, other: true})
		wantEqual(w, "recipient", w.readNotification(first.Notification).Recipient, "u_42")
		wantEqual(w, "replayed", w.accept(code)[0].Replayed, true)
		w.wantNoLeases("after the replay", w.lease(9, me))
	}},
	{"a redrive keeps the content and attachments until it has finished", func(w *world) {
		in := w.intentWithAttachments("k", "ticket")
		markShortLived(&in)
		w.accept(in)
		h := w.leaseID(me)
		w.complete(me, rejectedCompletion(h, notifier.ReasonBadContent))
		redrive := w.mustRedrive(h.ID)
		w.wantKeptAfter(expiry, map[notifier.DeliveryID]bool{h.ID: true, redrive: true})
		w.wantKeptAfter(ledger.SecretRetry, map[notifier.DeliveryID]bool{h.ID: true, redrive: true})
		w.expire()
		w.wantKeptAfter(ledger.SecretRetry, map[notifier.DeliveryID]bool{h.ID: false, redrive: false})
		w.wantFiles(h.ID.Notification, nil)
		_, err := w.redrive(redrive)
		w.wantConflict("redrive", err, "content has been removed")
	}},
	{"an erasure that does not fit in a batch is left for the next one", func(w *world) {
		const oversized = 17 << 20 // more than either ledger erases in one commit
		kept := map[notifier.DeliveryID]bool{}
		for _, in := range []ledger.Intent{w.intentWithAttachments("large", strings.Repeat("x", oversized)), w.newIntent("small", sendFirst, 1)} {
			markShortLived(&in)
			w.accept(in)
			h := w.leaseID(me)
			w.complete(me, w.sentCompletion(h))
			kept[h.ID] = false
			w.advanceClock(time.Second)
		}
		w.wantKeptAfter(expiry, nil)
		w.wantKeptAfter(0, kept)
	}},
	{"content retention does not take the erasure of a secret that is scheduled far ahead", func(w *world) {
		const lead = 3 * 24 * time.Hour
		in := w.newIntent("k", sendFirst, 1)
		markShortLived(&in)
		in.SendAt = w.clock.Now().Add(lead)
		in.ExpiresAt = in.SendAt.Add(expiry)
		id := notifier.DeliveryID{Notification: w.accept(in)[0].ID}
		w.wantKeptAfter(lead, map[notifier.DeliveryID]bool{id: true})
		w.complete(me, w.sentCompletion(w.leaseID(me)))
		w.advanceClock(expiry)
		_, err := w.l.ExpireContent(w.ctx, 2*expiry)
		w.noError(err)
		w.wantKeptAfter(0, map[notifier.DeliveryID]bool{id: false})
	}},
}
