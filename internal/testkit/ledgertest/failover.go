package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// wantAccounts checks the accounts of a delivery's attempts, and the account in the feed's only event.
func (w *feedWorld) wantAccounts(id notifier.DeliveryID, event string, attempts ...string) {
	w.Helper()
	var got []string
	d := w.deliveryState(id)
	for _, a := range d.Attempts {
		got = append(got, a.Account)
		wantEqual(w.world, "worker", a.Worker, string(me))
	}
	wantEqual(w.world, "accounts of the attempts", got, attempts)
	wantEqual(w.world, "account of the delivery", d.Account, lane.Account)
	events := w.readEvents("", 10).Events
	if len(events) != 1 || events[0].Account != event {
		w.Errorf("got the events %+v, want one for account %s", events, event)
	}
}

func (w *feedWorld) loseResponse(owner ledger.Owner) {
	w.returnLease(owner, ledger.Return{LeaseID: w.leaseID(owner), Reason: notifier.ReasonBackoff, After: time.Second, Try: true, Maybe: true, Record: true})
	w.advanceClock(time.Second)
}

var failoverRows = []row{
	{"an event names the account that made the final provider call", withFeed(func(w *feedWorld) {
		w.accept(w.newIntent("k", sendFirst, 1))
		w.loseResponse(me)
		h := w.leaseID(me.Via("backup"))
		w.complete(me.Via("backup"), w.sentCompletion(h))
		w.wantAccounts(h.ID, "backup", lane.Account, "backup")
	})},
	{"without a final provider call, an event names the account that may have sent the message", withFeed(func(w *feedWorld) {
		w.accept(w.newIntent("k", sendFirst, 1))
		w.loseResponse(me.Via("backup"))
		h := w.leaseID(me)
		w.complete(me, ledger.Completion{LeaseID: h, State: notifier.StateSent})
		w.wantAccounts(h.ID, "backup", "backup")
	})},
	{"an event does not name a backup account that made no provider call", withFeed(func(w *feedWorld) {
		w.accept(w.newIntent("k", sendFirst, 1))
		h := w.leaseID(me.Via("backup"))
		w.complete(me.Via("backup"), cappedCompletion(h))
		w.wantAccounts(h.ID, lane.Account)
	})},
	{"an event names the backup account after its worker crashed during the call", withFeed(func(w *feedWorld) {
		w.accept(w.newIntent("k", claimFirst, 1))
		h := w.leaseID(me.Via("backup"))
		_, err := w.l.Permit(w.ctx, me.Via("backup"), []ledger.Permit{{LeaseID: h, For: time.Second}})
		w.mustSucceed(err)
		w.sweep(true)
		w.wantAccounts(h.ID, "backup", "backup")
	})},
}
