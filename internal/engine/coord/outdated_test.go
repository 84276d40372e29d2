package coord

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

// countingLedger numbers its marks, and takes scanTime to list its sends.
type countingLedger struct {
	enginetest.Shared
	marks    int
	scanTime time.Duration
}

func markNumber(mark string) int {
	n, _ := strconv.Atoi(mark)
	return n
}

func (l *countingLedger) Mark(context.Context, string) (string, bool, error) {
	l.marks++
	return strconv.Itoa(l.marks), true, nil
}

func (l *countingLedger) MarksSince(_ context.Context, mark string) (int64, error) {
	return int64(l.marks - markNumber(mark)), nil
}

func (*countingLedger) MarkPrecedes(a, b string) bool { return markNumber(a) < markNumber(b) }

func (l *countingLedger) SpentWithoutLeases(ctx context.Context, since time.Time, yield func(ledger.Spent) error) error {
	time.Sleep(l.scanTime)
	return l.Spent(ctx, since, yield)
}

// startOnIntactRedis starts a monitor whose ledger has a send that Redis has not counted.
func startOnIntactRedis(t *testing.T, l *countingLedger, server Server) (m *Monitor, isCounted func() bool) {
	f := enginetest.New(t, sqlite.Open)
	l.Database = f.Ledger.Database
	f.Ledger.Shared = l
	f.Unknown("fills-the-cap")
	next := f.Lease("over-the-cap")
	c := NewClient(claims.NewMemory(), caps.NewMemory(), false, f.Log)
	m = NewMonitor(c, server, f.Ledger, RewindPause{})
	m.Retention.Extend(f.Rules().Policies)
	enginetest.Must(t, m.Start(t.Context()))
	return m, func() bool {
		units := c.NewCapUnits(next, validForAnHour())
		got, err := units.Spend(t.Context())
		enginetest.Must(t, err)
		return !got.Granted
	}
}

func runMonitorFor(t *testing.T, m *Monitor, d time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), d+inspectInterval/2)
	defer cancel()
	m.Run(ctx)
}

func TestMonitor_StartsOnAnOutdatedRedis(t *testing.T) {
	t.Parallel()
	otherNodes := func(s *fakeServer, elapsed time.Duration) error {
		s.mark = strconv.Itoa(10 + int(elapsed/time.Second))
		return nil
	}
	for name, tc := range map[string]struct {
		marks  int
		others func(*fakeServer, time.Duration) error
		want   bool
	}{
		"current mark":                {10, emptyRedis, false},
		"three nodes stopped":         {12, emptyRedis, false},
		"nodes used another Redis":    {13, emptyRedis, true},
		"many nodes keep a heartbeat": {30, otherNodes, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			server := &contestedServer{fakeServer: fakeServer{intact: true, mark: "10"}, others: tc.others}
			_, isCounted := startOnIntactRedis(t, &countingLedger{marks: tc.marks}, server)
			if got := isCounted(); got != tc.want {
				t.Errorf("%s: got a rebuild: %t, want %t", name, got, tc.want)
			}
		})
	}
}

func TestMonitor_RebuildsOnceWhenTheMarkGoesBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l, server := &countingLedger{marks: 10}, &fakeServer{intact: true, mark: "10"}
		m, isCounted := startOnIntactRedis(t, l, server)
		runMonitorFor(t, m, 5*time.Second)
		snapshot := server.mark
		runMonitorFor(t, m, 5*time.Second)
		if got := m.client.rebuilds.Load(); got != 0 {
			t.Fatalf("got %d rebuilds of a healthy Redis", got)
		}

		server.mark = snapshot
		runMonitorFor(t, m, 10*time.Second)
		if got := m.client.rebuilds.Load(); got != 1 || !isCounted() {
			t.Errorf("got %d rebuilds, want one that counts the send", got)
		}
		if server.mark != strconv.Itoa(l.marks) {
			t.Errorf("Redis has the mark %s, want the heartbeat to resume with %d", server.mark, l.marks)
		}
	})
}

// Another node would take a new mark as proof that the counts are complete.
func TestMonitor_KeepsTheOutdatedMarkDuringTheRebuild(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := &fakeServer{intact: true, mark: "10"}
		m, _ := startOnIntactRedis(t, &countingLedger{marks: 100, scanTime: time.Minute}, server)
		runMonitorFor(t, m, 10*time.Second)
		if server.mark != "10" || !m.Status().Rebuilding {
			t.Errorf("got the mark %s and %+v, want the old mark during the rebuild", server.mark, m.Status())
		}
	})
}
