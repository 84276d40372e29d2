package crash

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// startKeyedResendServer starts a webhook receiver that forgets idempotency keys after window, and a
// server with the types "resend_keyed" and "resend".
func startKeyedResendServer(t *testing.T, window time.Duration) (*simulate.Server, *e2e.Server) {
	t.Helper()
	bin := testkit.Binary(t, "faultpoint")
	sim := e2e.StartProvidersWith(t, simulate.Config{KeyWindow: window})
	policies := map[string]string{}
	for _, rule := range []string{"resend_keyed", "resend"} {
		policies[rule] = e2e.QuickRetries + "order: send_first\nlease: 2m\nchannels: [{channel: webhook, template: note, send_timeout: 1m}]\nunknown: " + rule + "\n"
	}
	dir := e2e.WriteInstallation(t, sim, 0, policies)
	// The tests lose every first response. At its default threshold, the circuit breaker would send them one probe at a time.
	e2e.ReplaceInConfig(t, dir, "out: {", fmt.Sprintf("out: {key_window: %s, breaker: {after: 1000, probe: 100ms}, ", window))
	s := e2e.NewServer(t, bin, dir)
	s.Start()
	return sim, s
}

// The provider's first response to every message is lost. Resending with the same idempotency key confirms the
// message without a duplicate.
func TestCrash_KeyedResendAfterLostResponses(t *testing.T) {
	t.Parallel()
	const batch = 200
	sim, s := startKeyedResendServer(t, time.Hour)
	ids := make([]string, e2e.ByScale(50, 10000))
	// Faults are set per batch, because the simulator scans the whole list for each request.
	loseFirstResponses := func(from, to int) {
		var faults []simulate.Fault
		for n := from; n < to; n++ {
			faults = append(faults, simulate.Fault{Address: e2e.AddressOf(sim, "webhook", n), Kind: simulate.FaultDropReply, Times: 1})
		}
		sim.SetFaults(faults)
	}
	loseFirstResponses(0, 1)
	// The first message is resent by a new process.
	ids[0] = s.MustSend(e2e.MessageTo(sim, "resend_keyed", "webhook", 0), false)
	testkit.Eventually(t, "the first request arrives", func() bool { return len(sim.Effects()) > 0 })
	s.Kill()
	s.Start()
	// Finish each batch before the next, whose faults replace this batch's.
	notes := s.AwaitFinished(ids[:1])
	for len(notes) < len(ids) {
		from, to := len(notes), min(len(notes)+batch, len(ids))
		loseFirstResponses(from, to)
		var all sync.WaitGroup
		for n := from; n < to; n++ {
			all.Go(func() {
				var err error
				if ids[n], err = s.Send(e2e.MessageTo(sim, "resend_keyed", "webhook", n)); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		notes = append(notes, s.AwaitFinished(ids[from:to])...)
	}
	effects, lost, sent := map[string]int{}, 0, 0
	for _, e := range sim.Effects() {
		if e.TookEffect {
			effects[e.Delivery]++
		}
		if e.Answer == "none" {
			lost++
		}
	}
	for i := range notes {
		if n := effects[notes[i].Deliveries[0].ID.String()]; n != 1 {
			t.Errorf("%s took effect %d times, want 1", notes[i].Key, n)
		}
		if notes[i].State == notifier.StateSent {
			sent++
		}
	}
	t.Logf("%d lost responses, %d sent", lost, sent)
	if lost != len(ids) || 100*sent < 99*len(ids) {
		t.Errorf("want %d lost responses and at least 99%% sent", len(ids))
	}
}

// The outage outlasts the receiver's memory of idempotency keys. The type "resend" then sends a duplicate, and
// "resend_keyed" stops retrying.
func TestCrash_KeyedResendAfterTheWindow(t *testing.T) {
	t.Parallel()
	const window = 2 * time.Second
	sim, s := startKeyedResendServer(t, window)
	sim.SetFaults([]simulate.Fault{{Kind: simulate.FaultHang}})
	keyed, plain := e2e.MessageTo(sim, "resend_keyed", "webhook", 1), e2e.MessageTo(sim, "resend", "webhook", 2)
	ids := []string{s.MustSend(keyed, false), s.MustSend(plain, false)}
	testkit.Eventually(t, "both requests arrive", func() bool { return len(sim.Effects()) == 2 })
	s.Kill()
	sim.SetFaults(nil)
	time.Sleep(window)
	s.Start()
	notes := s.AwaitFinished(ids)
	if log := e2e.EffectsOf(sim, keyed.Addresses()); len(log) != 1 || notes[0].State != notifier.StateUnknown {
		t.Errorf("resend_keyed: %d requests and state %s, want 1 and unknown", len(log), notes[0].State)
	}
	if n := e2e.CountEffects(e2e.EffectsOf(sim, plain.Addresses())); n != 2 {
		t.Errorf("resend: %d effects, want 2, because the receiver has forgotten the key", n)
	}
}
