package crash

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// These tests produce the README's figures for Twilio's lookup. The account has no status callbacks, and keeps the default
// circuit breaker and retry budget.
const (
	lostResponses  = 120
	inFlightAtKill = 20
)

// lookupPolicy returns a send_first policy for SMS, with or without the lookup.
func lookupPolicy(lookup bool) string {
	policy := e2e.QuickRetries + "order: send_first\nlease: 2m\nchannels: [{channel: sms, template: note, send_timeout: 1m}]\n"
	if lookup {
		policy += "unknown: lookup\n"
	}
	return policy
}

// Twilio accepts every SMS, but the response to every tenth is lost.
func TestTwilioLookup_LostResponses(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	const oneIn = 10
	compareWithAndWithoutLookup(t, lostResponses, func(s *e2e.Server, sim *simulate.Server) (ids []string) {
		var faults []simulate.Fault
		for i := range lostResponses {
			faults = append(faults, simulate.Fault{Channel: "sms", Address: e2e.AddressOf(sim, "sms", i*oneIn), Kind: simulate.FaultDropReply, Times: 1})
		}
		sim.SetFaults(faults)
		for i := range lostResponses * oneIn {
			ids = append(ids, s.MustSend(e2e.MessageTo(sim, "note", "sms", i), false))
		}
		return ids
	})
}

// The node is killed after Twilio has accepted every SMS, but before it has responded.
func TestTwilioLookup_Kill(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	compareWithAndWithoutLookup(t, inFlightAtKill, func(s *e2e.Server, sim *simulate.Server) (ids []string) {
		sim.SetFaults([]simulate.Fault{{Channel: "sms", Kind: simulate.FaultHang, Times: inFlightAtKill}})
		for i := range inFlightAtKill {
			ids = append(ids, s.MustSend(e2e.MessageTo(sim, "note", "sms", i), false))
		}
		testkit.Eventually(s.T, "Twilio has accepted every SMS", func() bool { return e2e.CountEffects(sim.Effects()) == inFlightAtKill })
		s.Kill()
		s.Start()
		return ids
	})
}

// compareWithAndWithoutLookup runs a scenario that leaves the given number of SMS with an unknown outcome. Each of those
// must arrive once with the lookup, and twice without it.
func compareWithAndWithoutLookup(t *testing.T, unknown int, scenario func(*e2e.Server, *simulate.Server) (ids []string)) {
	for _, c := range []struct {
		name           string
		lookup         bool
		wantDuplicates int
	}{
		{"with lookup", true, 0},
		{"without lookup", false, unknown},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			sim := e2e.StartProviders(t)
			dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": lookupPolicy(c.lookup)})
			e2e.AddSMS(t, dir, sim)
			s := e2e.NewServer(t, testkit.Binary(t), dir)
			s.Start()

			ids := scenario(s, sim)
			for _, n := range s.AwaitFinished(ids) {
				if n.State != notifier.StateSent {
					t.Errorf("%s is %s, want sent", n.Key, n.State)
				}
			}
			arrived := map[string]bool{}
			effects := sim.Effects()
			for _, e := range effects {
				if e.TookEffect {
					arrived[e.Address] = true
				}
			}
			lost := len(ids) - len(arrived)
			duplicates := e2e.CountEffects(effects) - len(arrived)
			t.Logf("%d SMS, %d with an unknown outcome: %d duplicated, %d lost", len(ids), unknown, duplicates, lost)
			if duplicates != c.wantDuplicates || lost != 0 {
				t.Errorf("got %d duplicated and %d lost, want %d and 0", duplicates, lost, c.wantDuplicates)
			}
		})
	}
}
