package crash

import (
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// A kill loses at most one batch of permits plus the requests in flight, however large the backlog. Here 100
// messages arrive at once, and the process dies just after a permit.
func TestCrash_PermitsOpenAtTheKill(t *testing.T) {
	t.Parallel()
	// permitBatch matches the engine's constant. inTheProcess allows for requests that had passed their last check
	// but were not yet written to the connection, so the provider never sees them.
	const messages, permitBatch, inTheProcess = 100, 32, 8
	bin := testkit.Binary(t, "faultpoint")
	sim := e2e.StartProviders(t)
	sim.SetFaults([]simulate.Fault{{Channel: "apns", Kind: simulate.FaultDelay, Delay: 50 * time.Millisecond}})
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)})
	s := e2e.NewServer(t, bin, dir, "NOTIFIER_FAULT=permit.after", "NOTIFIER_FAULT_KEY=key-40", "NOTIFIER_FAULT_ONCE="+filepath.Join(dir, "struck"))
	s.Start()
	ids := sendAtOnce(s, sim, messages)
	permitted := map[string]bool{}
	s.AwaitDeath()
	for _, l := range e2e.ReadOpenLeases(t, s.LedgerPath()) {
		if l.Permitted {
			permitted[l.ID] = true
		}
	}
	s.Start()
	notes := s.AwaitFinished(ids())
	entries := sim.Effects()
	s.KillAndCheckInvariants(entries, notes)
	unknown, called := map[string]bool{}, 0
	for _, d := range deliveriesOf(notes, "note") {
		if d.State == notifier.StateUnknown {
			unknown[d.ID.String()] = true
		}
	}
	for _, e := range entries {
		if permitted[e.Delivery] {
			called++
		}
	}
	if diff := cmp.Diff(permitted, unknown); diff != "" {
		t.Errorf("not the deliveries whose permit the kill met are unknown (-permit +unknown):\n%s", diff)
	}
	if lost := len(permitted) - called; lost < 1 || lost > permitBatch+inTheProcess {
		t.Errorf("%d permits were open and not called, want 1 to %d", lost, permitBatch+inTheProcess)
	}
	t.Logf("%d permits open at the kill, %d of them called; %d of %d messages sent", len(permitted), called, messages-len(unknown), messages)
}

// sendAtOnce sends messages concurrently, retrying across restarts. The returned function waits for all
// responses and returns the IDs.
func sendAtOnce(s *e2e.Server, sim *simulate.Server, messages int) func() []string {
	ids, errs := make([]string, messages), make([]error, messages)
	var senders sync.WaitGroup
	for i := range messages {
		m := e2e.Message{Key: fmt.Sprintf("key-%d", i), Type: "note", Recipient: fmt.Sprintf("u_%d", i),
			To: e2e.AddressesFor(sim, "apns", i), Data: map[string]string{"text": "hello"}}
		senders.Go(func() { ids[i], errs[i] = s.Send(m) })
	}
	return func() []string {
		s.T.Helper()
		senders.Wait()
		if err := errors.Join(errs...); err != nil {
			s.T.Fatal(err)
		}
		return ids
	}
}
