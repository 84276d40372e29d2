package crash

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// When a provider reports nearly all device tokens as invalid at once, the fault lies with the provider or the
// configuration. The server stops suppressing tokens and reports the account as degraded.
func TestServe_MassInvalidation(t *testing.T) {
	t.Parallel()
	const all = 120
	sim := e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 0)})
	s := e2e.NewServer(t, testkit.Binary(t), dir)
	s.Start()
	base := s.URL()
	sim.SetFaults([]simulate.Fault{{Channel: "apns", Kind: simulate.FaultDeadToken}})
	ids := make([]string, all)
	for i := range ids {
		var err error
		m := e2e.Message{Key: "k-" + e2e.AddressesFor(sim, "apns", i+1)["apns"][0]["token"], Type: "note", Recipient: "u_1", To: e2e.AddressesFor(sim, "apns", i+1), Data: map[string]string{"text": "hello"}}
		if ids[i], err = s.Send(m); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range s.AwaitFinished(ids) {
		if n.State != notifier.StateRejected {
			t.Errorf("got %s, want all rejected", n.State)
		}
	}
	if got := len(testkit.Suppressions(t, base, "limit=500")); got == 0 || got > all/5 {
		t.Errorf("%d of %d addresses are suppressed, want some and no more than a fifth", got, all)
	}
	var ready struct{ Degraded []string }
	res, err := testkit.Client.Get(base + "/readyz")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if err := json.NewDecoder(res.Body).Decode(&ready); err != nil || !slices.Contains(ready.Degraded, "invalidation:apns.shop") {
		t.Errorf("degraded: got %v, %v; want invalidation:apns.shop", ready.Degraded, err)
	}
}

// A suppression is committed together with its outcome. If a crash loses both, send_first retries
// and gets the rejection again, while claim_first ends as unknown.
func TestServe_DeadAddressAndACrash(t *testing.T) {
	t.Parallel()
	bin := testkit.Binary(t, "faultpoint")
	sim := e2e.StartProviders(t)
	sim.SetFaults([]simulate.Fault{{Channel: "apns", Kind: simulate.FaultDeadToken, Delay: time.Hour}})
	n := 0
	for _, tc := range []struct {
		order notifier.Order
		point string
		state notifier.State
		want  int
	}{
		{notifier.OrderSendFirst, "call.after", notifier.StateRejected, 1},
		{notifier.OrderSendFirst, "complete.after", notifier.StateRejected, 1},
		{notifier.OrderClaimFirst, "call.after", notifier.StateUnknown, 0},
		{notifier.OrderClaimFirst, "complete.after", notifier.StateRejected, 1},
	} {
		n++
		m := e2e.Message{Key: "victim-1", Type: "note", Recipient: "u_1", To: e2e.AddressesFor(sim, "apns", n), Data: map[string]string{"text": "hello"}}
		t.Run(string(tc.order)+"/"+tc.point, func(t *testing.T) {
			t.Parallel()
			dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(tc.order, 0)})
			s := e2e.NewServer(t, bin, dir, "NOTIFIER_FAULT="+tc.point, "NOTIFIER_FAULT_KEY=victim", "NOTIFIER_FAULT_ONCE="+filepath.Join(dir, "struck"))
			s.Start()
			if got := s.AwaitFinished([]string{s.MustSend(m, true)})[0].State; got != tc.state {
				t.Errorf("got %s, want %s", got, tc.state)
			}
			list := testkit.Suppressions(t, s.URL(), "")
			if len(list) != tc.want {
				t.Fatalf("got %+v, want %d", list, tc.want)
			}
			// The simulator reports that the token became invalid an hour ago.
			if tc.want > 0 && time.Since(list[0].Since) < 30*time.Minute {
				t.Errorf("got invalid since %v, want the provider's time", list[0].Since)
			}
			m.Key = "next"
			id, err := s.Send(m)
			if err != nil {
				t.Fatal(err)
			}
			next := map[int]notifier.State{0: notifier.StateRejected, 1: notifier.StateSuppressed}[tc.want]
			if got := s.AwaitFinished([]string{id})[0].State; got != next {
				t.Errorf("the next: got %s, want %s", got, next)
			}
		})
	}
}
