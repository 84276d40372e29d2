package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// scanChanges returns a scan's changes, in pages of one.
func (w *world) scanChanges(of string, late bool, after ledger.Change) (all []ledger.Change) {
	w.Helper()
	for {
		found, err := w.l.ScanChanges(w.ctx, ledger.ChangeScan{Tenant: of, Late: late, After: after, Limit: 1})
		w.noError(err)
		if len(found) == 0 {
			return all
		}
		all = append(all, found...)
		after = found[0]
	}
}

var changeRows = []row{
	{"outcomes are listed by ID, and only late outcomes and evidence by time", func(w *world) {
		start := w.clock.Now()
		bounced := w.acceptAndExpirePermit()
		ended := w.clock.Now()
		waiting := w.accept(w.newIntent("waiting", sendFirst, 1))[0].ID
		w.advanceClock(ledger.LateAfter + time.Second)
		prompt := w.accept(w.newIntent("prompt", sendFirst, 1))[0].ID
		w.cancel(notifier.DeliveryID{Notification: waiting}, notifier.DeliveryID{Notification: prompt})
		cancelled := w.clock.Now()
		w.advanceClock(48 * time.Hour)
		w.storeEvidence(me, lateSentEvidence(&bounced, start))
		reported := w.clock.Now()

		id := bounced.ID.Notification
		wantEqual(w, "by ID", w.scanChanges(tenant, false, ledger.Change{}),
			[]ledger.Change{{At: ended, ID: id, Own: true}, {At: cancelled, ID: waiting, Own: true}, {At: cancelled, ID: prompt, Own: true}})
		wantEqual(w, "by time", w.scanChanges(tenant, true, ledger.Change{At: start}),
			[]ledger.Change{{At: cancelled, ID: waiting, Own: true}, {At: reported, ID: id, Own: true}})
		wantEqual(w, "by ID for another tenant", w.scanChanges("other", false, ledger.Change{ID: waiting}), []ledger.Change{{At: cancelled, ID: prompt}})
		wantEqual(w, "by time for another tenant", w.scanChanges("other", true, ledger.Change{At: cancelled, ID: waiting}), []ledger.Change{{At: reported, ID: id}})
		found, _ := w.readTranscripts(1, id)
		wantEqual(w, "time of the latest change", found[0].Records[0].ChangedAt(), reported)
	}},
}
