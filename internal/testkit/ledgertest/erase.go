package ledgertest

import (
	"encoding/json"
	"strings"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func (w *world) erase(ids ...notifier.ID) []notifier.ID {
	w.Helper()
	unfinished, err := w.l.Erase(w.ctx, ids, "")
	w.noError(err)
	return unfinished
}

func (w *world) hasContent(id notifier.DeliveryID) bool {
	w.Helper()
	_, err := store.New(w.l).Content(w.ctx, tenant, id)
	if !isNotFound(err) {
		w.noError(err)
	}
	return err == nil
}

// acceptRejected stores a rejected delivery, which can be redriven.
func (w *world) acceptRejected(key string) notifier.DeliveryID {
	w.accept(w.intentWithAttachments(key, "receipt"))
	h := w.leaseID(me)
	w.complete(me, rejectedCompletion(h, notifier.ReasonBadContent))
	return h.ID
}

var erasureRows = []row{
	{"erasure removes personal data and keeps the idempotency key", func(w *world) {
		in := w.intentWithAttachments("k", "private")
		in.Recipient, in.Deliveries[0].CollapseID, in.Deliveries[0].Terms.Unknown = "private", "private", notifier.UnknownLookup
		id := w.accept(in)[0].ID
		attempt := ledger.Attempt{StartedAt: w.clock.Now(), Reason: notifier.ReasonReplyLost, ProviderStatus: "private", ProviderID: "https://private"}
		first := w.leaseID(me)
		w.returnLease(me, ledger.Return{LeaseID: first, Reason: notifier.ReasonBackoff, Maybe: true, Attempt: attempt})
		w.storeEvidence(me, ledger.Evidence{LeaseID: first, Kind: ledger.EvidenceLate, Attempt: attempt})
		h := w.leaseID(me)
		wantEqual(w, "unfinished", w.erase(id), []notifier.ID{id})
		wantEqual(w, "content in flight", w.hasContent(h.ID), true)
		w.complete(me, ledger.Completion{LeaseID: h, State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost, Called: true, Attempt: attempt})
		_, err := w.tryResolve(tenant, notifier.Resolution{ID: h.ID, Force: true, Why: "private"})
		w.noError(err)

		wantEqual(w, "unfinished", append(w.erase(id), w.erase(id)...), nil)
		w.storeEvidence(me, ledger.Evidence{LeaseID: h, Kind: ledger.EvidenceLate, Attempt: attempt})
		if shown, err := json.Marshal(w.readNotification(id)); err != nil || strings.Contains(string(shown), "private") {
			w.Errorf("got %s, %v, want no personal data", shown, err)
		}
		d, _, err := w.l.Delivery(w.ctx, h.ID)
		w.noError(err)
		wantEqual(w, "address", d.Address, notifier.Address{})
		w.wantState(h.ID, notifier.StateUnknown, notifier.ReasonReplyLost, 2)
		w.wantFiles(id, nil)
		lookups, err := w.l.LookupCandidates(w.ctx, w.clock.Now().Add(-time.Hour), 9)
		w.noError(err)
		wantEqual(w, "lookups", len(lookups), 0)
		_, err = w.redrive(h.ID)
		w.wantConflict("redrive", err, "content has been removed")
		wantEqual(w, "replayed", w.accept(in)[0].Replayed, true)
		w.wantNoLeases("after the replay", w.lease(9, me))
	}},
	{"a redrive and a concurrent erasure cannot both succeed", func(w *world) {
		for key := range strings.SplitSeq("abcdefgh", "") {
			id := w.acceptRejected(key)
			var redriving sync.WaitGroup
			var err error
			redriving.Go(func() { _, err = w.redrive(id) })
			erased := len(w.erase(id.Notification)) == 0
			redriving.Wait()
			if erased {
				w.wantConflict("redrive", err, "content has been removed")
			} else if l := w.leaseOnlyDue(me); len(l.Content) == 0 || l.Address.Value == "" {
				w.Errorf("the redrive is empty: %+v", l)
			}
		}
	}},
	{"content is deleted one retention period after the last delivery finishes", func(w *world) {
		early, late := w.acceptRejected("early"), w.acceptRejected("late")
		redrive := w.mustRedrive(late)
		after := func(d time.Duration, want ...bool) {
			w.Helper()
			w.advanceClock(d)
			_, err := w.l.ExpireContent(w.ctx, time.Hour)
			w.noError(err)
			wantEqual(w, "content", []bool{w.hasContent(early), w.hasContent(late), w.hasContent(redrive)}, want)
		}
		after(59*time.Minute, true, true, true)
		after(2*time.Minute, false, true, true)
		after(30*time.Minute, false, true, true)
		w.cancel(redrive)
		after(59*time.Minute, false, true, true)
		after(time.Minute, false, false, false)
		w.wantFiles(late.Notification, nil)
		wantEqual(w, "recipient", w.readNotification(early.Notification).Recipient, "u_42")
	}},
}
