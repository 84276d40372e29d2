package channelstest

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

var errTooLate = errors.New("the lease has expired")

func blockRequest() error { return errTooLate }

// testBlockedRequest checks that a request blocked by the guard is not received and
// that the sender remains usable.
func (s *Subject) testBlockedRequest(t *testing.T) {
	for _, warm := range []bool{false, true} {
		b := s.newHarness(t)
		if warm {
			b.mustSend(b.newDelivery(0), 1)
		}
		d := b.newDelivery(1)
		got := b.sendAttempt(d, 1, 0, blockRequest)
		if got.Outcome != notifier.OutcomeNotSent || got.Reason != notifier.ReasonGate {
			t.Errorf("warm %v: got %+v, want not_sent, gate", warm, got)
		}
		b.mustSend(d, 2)
		if r := b.logEntries(d, 1); len(r) != 0 {
			t.Errorf("warm %v: the provider received a request that the gate blocked: %+v", warm, r)
		}
	}
}

// testBlockedConcurrently blocks half of a set of concurrent calls and checks that each
// of the others arrives exactly once.
func (s *Subject) testBlockedConcurrently(t *testing.T) {
	n := s.Crowd
	if n == 0 {
		n = 40
	}
	b := s.newHarness(t)
	b.mustSend(b.newDelivery(n), 1)
	results := make([]channels.Result, n)
	runConcurrently(n, func(i int) {
		var look func() error
		if i%2 == 1 {
			look = blockRequest
		}
		results[i] = b.sendAttempt(b.newDelivery(i), 1, 0, look)
	})
	count := map[notifier.Outcome]int{}
	for i, r := range results {
		count[r.Outcome]++
		refused := i%2 == 1
		if refused && (r.Outcome != notifier.OutcomeNotSent || r.Reason != notifier.ReasonGate) {
			t.Errorf("call %d: got %+v, want not_sent, gate", i, r)
		}
		if !refused && r.Outcome != notifier.OutcomeSent {
			t.Errorf("call %d: got %+v, want sent", i, r)
		}
	}
	seen := map[string]int{}
	for _, e := range b.server.Effects() {
		seen[e.Address]++
	}
	for i := range n {
		want := 1 - i%2
		if got := seen[b.subject.Address(b.server, i).Value]; got != want {
			t.Errorf("call %d: the provider received %d requests, want %d", i, got, want)
		}
	}
	if diff := cmp.Diff(map[notifier.Outcome]int{notifier.OutcomeSent: (n + 1) / 2, notifier.OutcomeNotSent: n / 2}, count); diff != "" {
		t.Errorf("outcomes (-want +got):\n%s", diff)
	}
}

// testSinglePreSendCheck verifies that the channel runs the pre-send check (Guard.BeforeSend) exactly
// once per attempt.
func (s *Subject) testSinglePreSendCheck(t *testing.T) {
	b := s.newHarness(t)
	var looks atomic.Int32
	got := b.sendAttempt(b.newDelivery(1), 1, 0, func() error { looks.Add(1); return nil })
	if got.Outcome != notifier.OutcomeSent || looks.Load() != 1 {
		t.Errorf("got %+v after %d calls to BeforeSend, want sent after 1", got, looks.Load())
	}
}

// testMissingGuard checks that a call without a Guard sends nothing and reports the
// missing Guard.
func (s *Subject) testMissingGuard(t *testing.T) {
	b := s.newHarness(t)
	d := b.newDelivery(1)
	got := b.sender.Send(t.Context(), &channels.Call{Delivery: d, Fence: 1})
	if got.Outcome != notifier.OutcomeNotSent || !strings.Contains(got.ProviderStatus, "no Guard") {
		t.Errorf("got %+v, want not_sent because the guard is missing", got)
	}
	if r := b.logEntries(d, 1); len(r) != 0 {
		t.Errorf("the provider received a request without a guard: %+v", r)
	}
	b.mustSend(d, 2)
}

// testCanceledContext checks that nothing is sent if the context is already canceled.
func (s *Subject) testCanceledContext(t *testing.T) {
	b := s.newHarness(t)
	d := b.newDelivery(1)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	got := b.sender.Send(ctx, &channels.Call{Delivery: d, Fence: 1, Guard: &channels.Guard{}})
	if got.Outcome != notifier.OutcomeNotSent {
		t.Errorf("got %+v, want not_sent", got)
	}
	b.mustSend(d, 2)
	if r := b.logEntries(d, 1); len(r) != 0 {
		t.Errorf("the provider received a request whose context had ended: %+v", r)
	}
}

// testUnreachable checks that a failure to connect is reported as not_sent.
func (s *Subject) testUnreachable(t *testing.T) {
	b := s.newHarness(t)
	d := b.newDelivery(1)
	if err := b.server.Close(); err != nil {
		t.Fatalf("close the provider: %v", err)
	}
	got := b.sendAttempt(d, 1, 0, nil)
	if got.Outcome != notifier.OutcomeNotSent || got.Reason != notifier.ReasonUnreachable {
		t.Errorf("got %+v, want not_sent, unreachable", got)
	}
	if got.ProviderStatus == "" {
		t.Error("ProviderStatus is empty")
	}
}

func (s *Subject) testDeterministicPrepare(t *testing.T) {
	first, err := s.Kind.Prepare(s.Fields)
	if err != nil {
		t.Fatalf("prepare: %v", err)
	}
	for range 10 {
		again, err := s.Kind.Prepare(s.Fields)
		if err != nil {
			t.Fatalf("prepare again: %v", err)
		}
		if diff := cmp.Diff(string(first), string(again)); diff != "" {
			t.Fatalf("the same fields produced different content (-first +again):\n%s", diff)
		}
	}
}
