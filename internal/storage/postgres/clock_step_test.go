package postgres_test

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

// steppedDatabase is a database whose clock the test sets.
type steppedDatabase struct {
	t      *testing.T
	url    string
	start  time.Time
	offset atomic.Int64
}

func newSteppedDatabase(t *testing.T) *steppedDatabase {
	return &steppedDatabase{t: t, url: pooledDatabase(t), start: time.Now().UTC().Truncate(24 * time.Hour)}
}

func (d *steppedDatabase) now() time.Time { return d.start.Add(time.Duration(d.offset.Load())) }

func (d *steppedDatabase) setClock(offset time.Duration) { d.offset.Store(int64(offset)) }

func (d *steppedDatabase) openNode() *postgres.Ledger {
	return openTestLedger(d.t, d.url, postgres.WithClock(d.now))
}

func (d *steppedDatabase) must(_ any, err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *steppedDatabase) count(query string, args ...any) (n int) {
	d.t.Helper()
	d.must(nil, connectDirectly(d.t, d.url).QueryRow(d.t.Context(), query, args...).Scan(&n))
	return n
}

func TestClockSetBack_QueueKeepsMoving(t *testing.T) {
	t.Parallel()
	d := newSteppedDatabase(t)
	l := d.openNode()
	d.setClock(10 * time.Minute)
	d.must(l.Accept(t.Context(), newIntents("before", 2, notifier.OrderSendFirst)))
	d.must(l.Lease(t.Context(), busyLane, 1, "me"))
	d.setClock(0)
	if lanes, err := l.Lanes(t.Context()); err != nil || !lanes[busyLane].Equal(d.now()) {
		t.Errorf("got %v, %v, want the lane to be due now", lanes, err)
	}
	d.must(d.openNode().Accept(t.Context(), newIntents("after", 5, notifier.OrderSendFirst)))
	for i := range 6 {
		if got, err := l.Lease(t.Context(), busyLane, 1, "me"); err != nil || len(got) != 1 {
			t.Fatalf("lease %d: got %d deliveries, %v, want 1", i, len(got), err)
		}
	}
}

func TestClockSetBack_SearchIndexIsRebuilt(t *testing.T) {
	t.Parallel()
	d := newSteppedDatabase(t)
	l := d.openNode()
	indexAt := func(offset time.Duration, wantSegments int) {
		t.Helper()
		d.setClock(offset)
		d.must(nil, ledgertest.RunJobs(t.Context(), l.Housekeeping()))
		if got := d.count(`SELECT count(DISTINCT since) FROM directory`); got != wantSegments {
			t.Errorf("at %v: got %d segments, want %d", offset, got, wantSegments)
		}
	}
	findAll := func() {
		t.Helper()
		for _, who := range []string{"ann", "bob", "eve"} {
			if got := searchRecipients(t, l, notifier.Filter{Recipient: who}); len(got) != 1 {
				t.Errorf("got %q, want %s", got, who)
			}
		}
		if got := searchRecipients(t, l, notifier.Filter{Type: "order_shipped"}); len(got) != 3 {
			t.Errorf("by type: got %q, want all three", got)
		}
	}
	acceptAndComplete(t, l, "ann", notifier.StateSent)
	indexAt(2*time.Hour, 1)
	acceptAndComplete(t, l, "bob", notifier.StateSent)
	indexAt(5*time.Hour, 2)
	d.setClock(3 * time.Hour)
	acceptAndComplete(t, l, "eve", notifier.StateSent)
	findAll()
	indexAt(3*time.Hour, 1)
	findAll()
	indexAt(6*time.Hour, 2)
	findAll()
}

func TestClockSetBack_FutureIDs(t *testing.T) {
	t.Parallel()
	d := newSteppedDatabase(t)
	l := d.openNode()
	d.setClock(time.Hour)
	acceptAndComplete(t, l, "ann", notifier.StateSent)
	d.setClock(0)
	acceptAndComplete(t, l, "bob", notifier.StateSent)
	if got := searchRecipients(t, l, notifier.Filter{Until: d.start.Add(time.Minute)}); !slices.Equal(got, []string{"bob"}) {
		t.Errorf("got %q, want bob", got)
	}
	for lead, want := range map[time.Duration]bool{time.Hour: true, 3 * time.Second: true, 2 * time.Second: false, -time.Second: false} {
		d.setClock(time.Hour - lead)
		weak, err := l.Audit(t.Context())
		got := slices.ContainsFunc(weak, func(w postgres.Weakness) bool { return w.Setting == "clock" && strings.Contains(w.Text, "set back") })
		if err != nil || got != want {
			t.Errorf("ID ahead by %v: got %v, %v, want fault=%t", lead, weak, err, want)
		}
	}
}

func TestClockSetBack_ContentStillExpires(t *testing.T) {
	t.Parallel()
	d := newSteppedDatabase(t)
	l := d.openNode()
	expireAt := func(offset time.Duration, wantKept int) {
		t.Helper()
		d.setClock(offset)
		d.must(l.ExpireContent(t.Context(), time.Hour))
		if got := d.count(`SELECT count(*) FROM delivery WHERE length(content) > 0`); got != wantKept {
			t.Errorf("at %v: %d deliveries have content, want %d", offset, got, wantKept)
		}
	}
	d.setClock(5 * time.Hour)
	acceptAndComplete(t, l, "ann", notifier.StateSent)
	expireAt(7*time.Hour, 0)
	d.setClock(0)
	acceptAndComplete(t, d.openNode(), "bob", notifier.StateSent)
	expireAt(time.Minute, 1)
	expireAt(2*time.Hour, 0)
	expireAt(7*time.Hour, 0)
}
