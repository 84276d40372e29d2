package sqlite

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/usage"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

func TestUsage_CountsRemindersUntilRetentionEnds(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	clock := ledgertest.NewClock()
	l, err := Open(t.Context(), filepath.Join(t.TempDir(), "notifier.db"), WithClock(clock.Now))
	requireNoError(t, err)
	defer func() { requireNoError(t, l.Close()) }()
	in := newIntent("reminder")
	in.SendAt = clock.Now().Add(180 * day)
	in.ExpiresAt = in.SendAt.Add(day)
	in.KeepFor = day
	_, err = l.Accept(t.Context(), []ledger.Intent{in})
	requireNoError(t, err)
	clock.Add(180 * day)
	leased, err := l.Lease(t.Context(), in.Deliveries[0].Lane, 1, "me")
	requireNoError(t, err)
	_, err = l.Complete(t.Context(), "me", []ledger.Completion{{LeaseID: leased[0].LeaseID(), State: notifier.StateSent, Called: true,
		Attempt: ledger.Attempt{StartedAt: clock.Now(), Outcome: notifier.OutcomeSent}}})
	requireNoError(t, err)

	q := usage.Query{AllTenants: true, Since: in.SendAt, Until: in.ExpiresAt}
	for _, want := range []int64{1, 0} {
		clock.Add(20 * day)
		_, err = l.ExpireRecords(t.Context(), 30*day)
		requireNoError(t, err)
		var got int64
		requireNoError(t, l.CountUsage(t.Context(), &q, notifier.ID{}, notifier.NewID(q.Until, 0, [8]byte{}), func(c usage.Count) { got += c.Attempts }))
		if got != want {
			t.Errorf("%v after the reminder: got %d attempts, want %d", clock.Now().Sub(in.SendAt), got, want)
		}
	}
}
