package postgres

import (
	"context"
	"time"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// A lease commits before its delivery and suppressions are read. If that read fails, as behind a table lock, no worker
// gets the delivery. The sweep would still count an attempt, which may be the only one, so the ledger returns the lease
// itself.
//
// Each delivery waits as long as its lease, because an unreadable one that was due at once would keep blocking its lane.
// The return must not run in the background: after a failover, a later lease can have the same fence.

const (
	returnUnreadTimeout    = 5 * time.Second
	returnUnreadRetryDelay = 200 * time.Millisecond
)

// returnUnread requeues leased rows without counting an attempt. Those that it cannot return in time are left to the sweep.
func (l *Ledger) returnUnread(ctx context.Context, owner ledger.Owner, rows []leasedRow) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), returnUnreadTimeout)
	defer cancel()
	var back []ledger.Return
	for i := range rows {
		r := &rows[i]
		if t, err := l.lookups.termsFor(ctx, l.hot, r.terms, ""); err == nil && t.Lease > 0 {
			l.lanes.put(r.ID, r.lane)
			back = append(back, ledger.Return{LeaseID: r.LeaseID(), After: t.Lease})
		}
	}
	l.returnWithRetries(ctx, owner, back)
}

// returnUnread removes the first leases from the results of the given intents, and requeues them like Ledger.returnUnread.
func (a *acceptCall) returnUnread(ctx context.Context, owner ledger.Owner, intents map[int]bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), returnUnreadTimeout)
	defer cancel()
	var back []ledger.Return
	for i := range intents {
		for _, d := range a.out[i].Leased {
			back = append(back, ledger.Return{LeaseID: d.LeaseID(), After: d.Terms.Lease})
		}
		a.out[i].Leased = nil
	}
	a.l.returnWithRetries(ctx, owner, back)
}

func (l *Ledger) returnWithRetries(ctx context.Context, owner ledger.Owner, back []ledger.Return) {
	for {
		if _, err := l.Return(ctx, owner, back); err == nil || ctx.Err() != nil {
			return
		}
		time.Sleep(returnUnreadRetryDelay)
	}
}
