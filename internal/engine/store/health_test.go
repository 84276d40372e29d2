package store

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
)

type fakeProber struct {
	mu     sync.Mutex
	err    error
	hangs  int // number of upcoming probes that hang
	probes int
}

func (l *fakeProber) setFailure(err error, hangs int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.err, l.hangs = err, hangs
}

func (l *fakeProber) Probe(ctx context.Context) error {
	l.mu.Lock()
	l.probes++
	hang, err := l.hangs > 0, l.err
	l.hangs = max(l.hangs-1, 0)
	l.mu.Unlock()
	if hang {
		<-ctx.Done()
		return ctx.Err()
	}
	return err
}

func withHealth(t *testing.T, embedded bool, test func(*testing.T, *Health, *fakeProber)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &fakeProber{}
		h := NewHealth(l, embedded, slog.New(slog.DiscardHandler))
		if err := h.Probe(t.Context()); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var loop sync.WaitGroup
		loop.Go(func() { h.Run(ctx) })
		test(t, h, l)
		cancel()
		loop.Wait()
	})
}

func waitForWritable(t *testing.T, h *Health, want bool, within time.Duration) {
	t.Helper()
	began := time.Now()
	for h.Writable() != want {
		if time.Since(began) > within {
			t.Fatalf("after %v it is writable %v, want %v", within, !want, want)
		}
		<-time.After(10 * time.Millisecond)
	}
}

func checkWritableStays(t *testing.T, h *Health, want bool, lasts time.Duration) {
	t.Helper()
	for began := time.Now(); time.Since(began) < lasts; <-time.After(10 * time.Millisecond) {
		if h.Writable() != want {
			t.Fatalf("after %v it is writable %v, want %v for %v", time.Since(began), !want, want, lasts)
		}
	}
}

var errFull = errors.New("no space left")

func TestHealth_LedgerRejectsWrites(t *testing.T) {
	withHealth(t, false, func(t *testing.T, h *Health, l *fakeProber) {
		checkWritableStays(t, h, true, time.Minute)
		l.setFailure(errFull, 0)
		waitForWritable(t, h, false, 2*time.Second)
		checkWritableStays(t, h, false, time.Minute)
		l.setFailure(nil, 0)
		waitForWritable(t, h, true, 2*time.Second)
	})
}

func TestHealth_LedgerHangs(t *testing.T) {
	withHealth(t, false, func(t *testing.T, h *Health, l *fakeProber) {
		l.setFailure(nil, 1<<30)
		waitForWritable(t, h, false, 3*time.Second+100*time.Millisecond)
		checkWritableStays(t, h, false, time.Minute)
		l.setFailure(nil, 0)
		waitForWritable(t, h, true, Timeout)
		checkWritableStays(t, h, true, time.Minute)
	})
}

// A single hung probe is not reported as an outage.
func TestHealth_OneStatementIsNoOutage(t *testing.T) {
	for name, embedded := range map[string]bool{"shared": false, "embedded": true} {
		t.Run(name, func(t *testing.T) {
			withHealth(t, embedded, func(t *testing.T, h *Health, l *fakeProber) {
				for range 5 {
					l.setFailure(nil, 1)
					checkWritableStays(t, h, true, 30*time.Second)
				}
			})
		})
	}
}

// An embedded ledger is probed immediately after a database error, but not after an API error.
func TestHealth_FailedWriteTriggersProbe(t *testing.T) {
	withHealth(t, true, func(t *testing.T, h *Health, l *fakeProber) {
		<-time.After(time.Second) // let the initial probe age
		l.setFailure(errFull, 0)
		h.RecordAccept(&notifier.Error{Code: notifier.CodeKeyBusy})
		checkWritableStays(t, h, true, time.Second)
		h.RecordAccept(errFull)
		waitForWritable(t, h, false, 2*healthTick)
		l.setFailure(nil, 0)
		waitForWritable(t, h, true, 2*time.Second)
		h.RecordAccept(errFull)
		checkWritableStays(t, h, true, time.Minute)
	})
}

// Successful writes make probes unnecessary.
func TestHealth_NoProbesUnderTraffic(t *testing.T) {
	withHealth(t, false, func(t *testing.T, h *Health, l *fakeProber) {
		for range 600 {
			h.RecordAccept(nil)
			<-time.After(100 * time.Millisecond)
		}
		if l.probes != 1 {
			t.Errorf("the ledger was probed %d times, want once, at the start", l.probes)
		}
	})
}
