package sqlite

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// A paused delivery is released within a few runs, even if another pause holds many more.
func TestRelease_BesideALargePause(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t)
	lane := newIntent("").Deliveries[0].Lane
	var ids []notifier.DeliveryID
	var pauses []notifier.Pause
	for _, typ := range []string{"digest", "code"} {
		in := newIntent(typ)
		in.Type = typ
		_, err := l.Accept(t.Context(), []ledger.Intent{in})
		requireNoError(t, err)
		leased, err := l.Lease(t.Context(), lane, 1, "me")
		requireNoError(t, err)
		_, err = l.Return(t.Context(), "me", []ledger.Return{{LeaseID: leased[0].LeaseID(), Reason: notifier.ReasonPaused, After: time.Hour}})
		requireNoError(t, err)
		p, err := l.Pause(t.Context(), notifier.Pause{Type: typ})
		requireNoError(t, err)
		ids, pauses = append(ids, leased[0].ID), append(pauses, p)
	}
	// Add 30,000 deliveries of the first type, which all sort before the second.
	requireNoError(t, l.writeAndWait(t.Context(), func(w *writer) error {
		_, err := w.exec(`WITH RECURSIVE i(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM i WHERE n < 30000)
			INSERT INTO queue SELECT CAST(printf('%016d', i.n) AS BLOB), q.ordinal, q.d, q.lane, q.send_order, q.capped, q.state, q.reason, q.timed, q.fence, q.permit_fence,
				q.owner, q.ended, q.leased_at, q.lease_until, q.due, q.expires_at, q.tries, q.maybe, q.fails, q.cancel
			FROM i CROSS JOIN queue q WHERE q.nid = ? AND q.ordinal = ?`, ids[0].Notification[:], int64(ids[0].Ordinal))
		return err
	}))
	waits := func() (n int64) {
		requireNoError(t, l.writeAndWait(t.Context(), func(w *writer) error {
			r, err := w.queryRow(`SELECT count(*) FROM queue WHERE reason = 'paused'`)
			n = r.int(0)
			return err
		}))
		return n
	}
	for i, want := range []int64{30_001, 0} {
		_, _, err := l.Resume(t.Context(), pauses[1-i].ID, "ann", "")
		requireNoError(t, err)
		runs := 0
		for ; waits() > want; runs++ {
			if runs == 100 {
				t.Fatalf("after %d runs %d wait, want %d", runs, waits(), want)
			}
			requireNoError(t, l.releasePaused(t.Context()))
		}
		t.Logf("%d runs", runs)
	}
	for range 100 { // the scan must also finish
		requireNoError(t, l.releasePaused(t.Context()))
		if l.releaseScan.ended == nil {
			return
		}
	}
	t.Error("the pauses are not noted as released")
}
