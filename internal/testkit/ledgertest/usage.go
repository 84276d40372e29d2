package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/usage"
)

// wantUsage checks the report for q with the smallest and a large page size.
func (w *world) wantUsage(q usage.Query, want ...usage.Row) {
	w.Helper()
	end := ledger.Lowest(w.clock.Now().Add(time.Hour).UnixMilli())
	for _, limit := range []int{1, 1000} {
		totals := usage.Totals{}
		for from := ledger.Lowest(0); from != end; {
			to, err := w.l.UsagePageEnd(w.ctx, from, end, limit)
			w.noError(err)
			to = ledger.Lowest(max(from.Time().UnixMilli()+1, to.Time().UnixMilli()))
			w.noError(w.l.CountUsage(w.ctx, &q, from, to, func(c usage.Count) { totals.Add(c.Row()) }))
			from = to
		}
		wantEqual(w, "usage", totals.Rows(), append([]usage.Row{}, want...))
	}
}

// acceptSMS stores an SMS. Without a country, its terms are those of an earlier release.
func (w *world) acceptSMS(owner, key, country string, segments int) {
	w.advanceClock(time.Second)
	in := w.newIntent(key, sendFirst, 1)
	d := &in.Deliveries[0]
	in.Tenant, d.Lane, d.Terms.Country, d.Terms.Segments, d.Terms.Retry.MaxUnknown = owner, smsLane, country, segments, maxAttempts
	w.accept(in)
}

func (w *world) leaseSMS(owner ledger.Owner) ledger.LeaseID {
	w.Helper()
	leased, err := w.l.Lease(w.ctx, smsLane, 1, owner)
	if err != nil || len(leased) != 1 {
		w.Fatalf("lease: got %d deliveries, %v; want one", len(leased), err)
	}
	return leased[0].LeaseID()
}

func smsGroup(owner, account, country string) usage.Group {
	return usage.Group{Tenant: owner, Type: "order_shipped", Channel: notifier.ChannelSMS, Account: account, Country: country}
}

var usageRows = []row{
	{"each attempt that may have arrived counts once, for the account that was called", func(w *world) {
		q := usage.Query{AllTenants: true, Since: w.clock.Now(), Until: w.clock.Now().Add(expiry)}
		w.acceptSMS(tenant, "retried", "DE", 3)
		lost := w.leaseSMS(me)
		w.sweep(true)
		w.storeEvidence(me, ledger.Evidence{LeaseID: lost, Kind: ledger.EvidenceLate, Attempt: w.sentCompletion(lost).Attempt})
		w.returnLease(me, ledger.Return{LeaseID: w.leaseSMS(me), Record: true, Unsent: true, Attempt: ledger.Attempt{StartedAt: w.clock.Now(), Outcome: notifier.OutcomeNotSent}})
		w.complete(me.Via("spare"), w.sentCompletion(w.leaseSMS(me.Via("spare"))))
		w.acceptSMS(tenant, "rejected", "DE", 3)
		w.complete(me, rejectedCompletion(w.leaseSMS(me), notifier.ReasonBadContent))
		w.acceptSMS("bank", "old", "", 0)
		w.complete(me, w.sentCompletion(w.leaseSMS(me)))
		w.acceptSMS(tenant, "unfinished", "FR", 1)
		w.returnLease(me, ledger.Return{LeaseID: w.leaseSMS(me), Try: true, Maybe: true, After: time.Minute, Attempt: ledger.Attempt{StartedAt: w.clock.Now()}})
		w.erase(lost.ID.Notification)

		bank := usage.Row{Group: smsGroup("bank", smsLane.Account, ""), Accepted: 1, Unmeasured: 1}
		w.wantUsage(q, bank,
			usage.Row{Group: smsGroup(tenant, smsLane.Account, "DE"), Unknown: 1, UnknownSegments: 3},
			usage.Row{Group: smsGroup(tenant, smsLane.Account, "FR"), Unknown: 1, UnknownSegments: 1},
			usage.Row{Group: smsGroup(tenant, "spare", "DE"), Accepted: 1, AcceptedSegments: 3})
		q.AllTenants = false
		w.wantUsage(q)
		q.Tenant = "bank"
		w.wantUsage(q, bank)
		wantEqual(w, "segments after the erasure", w.deliveryState(lost.ID).Segments, 3)
	}},
	{"an attempt counts at its start, not at its acceptance", func(w *world) {
		w.acceptSMS(tenant, "k", "DE", 1)
		w.advanceClock(expiry / 2)
		started, done := w.clock.Now(), w.sentCompletion(w.leaseSMS(me))
		w.advanceClock(time.Second)
		w.complete(me, done)
		w.wantUsage(usage.Query{Tenant: tenant, Since: started.Add(-expiry), Until: started})
		w.wantUsage(usage.Query{Tenant: tenant, Since: started, Until: started.Add(time.Microsecond)},
			usage.Row{Group: smsGroup(tenant, smsLane.Account, "DE"), Accepted: 1, AcceptedSegments: 1})
	}},
}
