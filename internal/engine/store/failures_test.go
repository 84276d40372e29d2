package store

import (
	"errors"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestFailures(t *testing.T) {
	withHealth(t, false, func(t *testing.T, h *Health, l *fakeProber) {
		failure := errors.New("lock timeout")
		failFor := func(seconds int) {
			for range seconds {
				h.Failures.Record(OpPermit, failure)
				<-time.After(time.Second)
			}
		}
		want := func(n int, when string) {
			t.Helper()
			if got := h.Failures.Faults(); len(got) != n {
				t.Errorf("%s: got %q, want %d faults", when, got, n)
			}
		}
		failFor(8)
		h.Failures.Record(OpPermit, nil)
		failFor(8)
		want(0, "with a success in between")
		<-time.After(2 * forgetAfter)
		failFor(8)
		want(0, "with a long gap in between")
		failFor(4)
		h.Failures.Record(OpUnpark, nil)
		want(1, "after 12 seconds of failures")
		<-time.After(forgetAfter)
		want(0, "when the operation is no longer attempted")

		l.setFailure(failure, 0)
		failFor(30)
		want(0, "while the ledger is not writable")
	})
}

// On a busy node, new notifications share a batch with replays and with the key lookups of invalid requests.
func TestFailures_MixedBatch(t *testing.T) {
	withHealth(t, false, func(t *testing.T, h *Health, _ *fakeProber) {
		failure := errors.New("lock timeout")
		lookupFirst := []ledger.Intent{{ReplayOnly: true}, {}}
		h.Failures.RecordBatch(lookupFirst, nil, failure)
		<-time.After(failingAfter)
		h.Failures.RecordBatch(lookupFirst, nil, failure)
		if got := h.Failures.Faults(); len(got) != 1 {
			t.Errorf("after two failed batches: got %q, want one fault", got)
		}

		replayFirst := []ledger.Stored{{Replayed: true}, {}}
		h.Failures.RecordBatch(make([]ledger.Intent, 2), replayFirst, nil)
		if got := h.Failures.Faults(); len(got) != 0 {
			t.Errorf("after a stored notification: got %q, want no faults", got)
		}
	})
}
