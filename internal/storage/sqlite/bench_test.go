//go:build measure

package sqlite_test

import (
	"context"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

const benchBatch = 50

func benchLedger(tb testing.TB, opts ...sqlite.Option) *sqlite.Ledger {
	tb.Helper()
	l, err := sqlite.Open(tb.Context(), filepath.Join(tb.TempDir(), "notifier.db"), opts...)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := l.Close(); err != nil {
			tb.Error(err)
		}
	})
	return l
}

func (b *bench) report(n int) {
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(n), "µs/delivery")
	b.ReportMetric(float64(n)/b.Elapsed().Seconds(), "deliveries/s")
	b.ReportMetric(float64(b.l.Commits()-b.commits)/float64(n), "commits/delivery")
}

type bench struct {
	*testing.B
	l       *sqlite.Ledger
	commits int64
}

// BenchmarkAcceptLeased measures deliveries that are leased at acceptance, as when a worker is free: one commit to
// accept and lease 50 deliveries, and one to complete them.
func BenchmarkAcceptLeased(b *testing.B) {
	benchmarkLifecycle(b, ledger.FirstLease{Owner: "w", Count: 1})
}

// BenchmarkAcceptLeaseComplete measures the path through the queue, with three commits.
func BenchmarkAcceptLeaseComplete(b *testing.B) { benchmarkLifecycle(b, ledger.FirstLease{}) }

func benchmarkLifecycle(tb *testing.B, lease ledger.FirstLease) {
	b := &bench{B: tb, l: benchLedger(tb)}
	ctx, n := context.Background(), 0
	b.commits = b.l.Commits()
	for b.Loop() {
		b.StopTimer() // exclude building the intents
		intents := make([]ledger.Intent, benchBatch)
		for i := range intents {
			intents[i] = benchIntent(n+i, lease)
		}
		b.StartTimer()
		stored, err := b.l.Accept(ctx, intents)
		if err != nil {
			b.Fatal(err)
		}
		var leased []ledger.Leased
		for i := range stored {
			leased = append(leased, stored[i].Leased...)
		}
		if lease.Count == 0 {
			if leased, err = b.l.Lease(ctx, benchLane, benchBatch, "w"); err != nil {
				b.Fatal(err)
			}
		}
		if len(leased) != benchBatch {
			b.Fatalf("got %d leased, want %d", len(leased), benchBatch)
		}
		if _, err := b.l.Complete(ctx, "w", sentCompletions(leased)); err != nil {
			b.Fatal(err)
		}
		n += benchBatch
	}
	b.report(n)
}

// BenchmarkClaimFirst measures claim_first with a free worker: three commits, with batch sizes typical
// of a busy server.
func BenchmarkClaimFirst(tb *testing.B) {
	const batch = 10
	b := &bench{B: tb, l: benchLedger(tb)}
	ctx, n := context.Background(), 0
	for b.Loop() {
		b.StopTimer() // exclude building the intents
		intents := make([]ledger.Intent, batch)
		for i := range intents {
			intents[i] = benchIntent(n+i, ledger.FirstLease{Owner: "w", Count: 1})
			intents[i].Order = notifier.OrderClaimFirst
		}
		b.StartTimer()
		stored, err := b.l.Accept(ctx, intents)
		if err != nil {
			b.Fatal(err)
		}
		leased, permits := make([]ledger.Leased, batch), make([]ledger.Permit, batch)
		for i := range stored {
			leased[i] = stored[i].Leased[0]
			permits[i] = ledger.Permit{LeaseID: leased[i].LeaseID(), For: time.Minute}
		}
		if granted, err := b.l.Permit(ctx, "w", permits); err != nil || slices.Contains(granted, false) {
			b.Fatal(granted, err)
		}
		if _, err := b.l.Complete(ctx, "w", sentCompletions(leased)); err != nil {
			b.Fatal(err)
		}
		n += batch
	}
	b.report(n)
}

// BenchmarkSingle measures one delivery per commit.
func BenchmarkSingle(tb *testing.B) {
	b := &bench{B: tb, l: benchLedger(tb)}
	ctx, n := context.Background(), 0
	for b.Loop() {
		stored, err := b.l.Accept(ctx, []ledger.Intent{benchIntent(n, ledger.FirstLease{Owner: "w", Count: 1})})
		if err != nil {
			b.Fatal(err)
		}
		if _, err := b.l.Complete(ctx, "w", sentCompletions(stored[0].Leased)); err != nil {
			b.Fatal(err)
		}
		n++
	}
	b.report(n)
}
