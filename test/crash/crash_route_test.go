package crash

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// pushFailure is one way in which the first hop of a route fails.
type pushFailure struct {
	name  string
	fault simulate.Fault
	// point is the fault point to test in a normal run. With the measure build tag, all points are tested.
	point string
}

// Push fails in four ways, and the server is killed at each step. Under send_first the SMS
// always follows. Under claim_first at most one hop takes effect.
func TestCrash_Fallback(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	bin := testkit.Binary(t, "faultpoint")
	_, points := parseEngineSteps(t)
	for _, f := range []pushFailure{
		{"hang", simulate.Fault{Kind: simulate.FaultHang}, "advance.before"},
		{"refuse", simulate.Fault{Kind: simulate.FaultStatus, Status: 400, Reason: "BadPriority"}, "complete.after"},
		{"throttle", simulate.Fault{Kind: simulate.FaultStatus, Status: 429, Reason: "TooManyRequests"}, "claim.after"},
		{"breaker", simulate.Fault{Kind: simulate.FaultStatus, Status: 403, Reason: "InvalidProviderToken"}, "advance.after"},
	} {
		for _, order := range e2e.BothOrders {
			for _, point := range e2e.ByScale([]string{f.point}, slices.Sorted(maps.Keys(points))) {
				if f.reachesFaultPointFirst(order, point) {
					t.Run(fmt.Sprintf("%s/%s/%s", f.name, order, point), func(t *testing.T) {
						t.Parallel()
						f.run(t, bin, order, point)
					})
				}
			}
		}
	}
}

// reachesFaultPointFirst reports whether the routed notification is the first to reach the fault point.
func (f pushFailure) reachesFaultPointFirst(order notifier.Order, point string) bool {
	switch step, _, _ := strings.Cut(point, "."); step {
	case "admit":
		return false
	case "route", "permit":
		return order == notifier.OrderClaimFirst
	case "tombstone":
		return order == notifier.OrderSendFirst || f.name != "refuse"
	}
	return point != "lease.before" || f.name != "breaker"
}

func (f pushFailure) run(t *testing.T, bin string, order notifier.Order, point string) {
	const giveUpAfter = 2 * time.Second
	// A hanging push must not time out before the test's deadline for the SMS under send_first.
	pushTimeout := giveUpAfter + e2e.ByScale(time.Second, 3*time.Second)
	sim := e2e.StartProviders(t)
	f.fault.Channel = "apns"
	sim.SetFaults([]simulate.Fault{f.fault})
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{
		"code": e2e.RoutePolicy(order, "sms", giveUpAfter, pushTimeout), "note": e2e.QuickPolicy(notifier.OrderSendFirst, 0)})
	e2e.AddSMS(t, dir, sim)
	s := e2e.NewServer(t, bin, dir, "NOTIFIER_FAULT="+point, "NOTIFIER_FAULT_KEY=victim", "NOTIFIER_FAULT_ONCE="+filepath.Join(dir, "struck"))
	s.Start()
	if f.name == "breaker" {
		for n := range 8 {
			s.MustSend(e2e.MessageTo(sim, "note", "apns", 100+n), false)
		}
		testkit.Eventually(t, "the circuit breaker opens", func() bool { return strings.Contains(s.ReadLog(), "circuit breaker opened") })
	}
	m := e2e.MessageTo(sim, "code", "apns", 1)
	m.Key = "victim"
	maps.Copy(m.To, e2e.AddressesFor(sim, "sms", 1))
	notes := s.AwaitFinished([]string{s.MustSend(m, true)})
	log := e2e.EffectsOf(sim, m.Addresses())
	for _, b := range e2e.CheckLog(log, notes) {
		t.Error(b)
	}

	sms := slices.IndexFunc(log, func(e simulate.Entry) bool { return e.Channel == "sms" && e.TookEffect })
	if order == notifier.OrderClaimFirst {
		if n := e2e.CountEffects(log); n > 1 {
			t.Errorf("%d requests took effect, want at most 1: %+v", n, log)
		}
		inconclusive := slices.ContainsFunc(notes[0].Deliveries, func(d notifier.DeliveryState) bool {
			return d.State == notifier.StateUnknown || d.Reason == notifier.ReasonRefused
		})
		push := &notes[0].Deliveries[0]
		if sms < 0 && !inconclusive || sms >= 0 && (push.PossibleEffects > 0 || push.Reason == notifier.ReasonRefused) {
			t.Errorf("SMS sent = %t after the push ended %s %s", sms >= 0, push.State, push.Reason)
		}
		return
	}
	if sms < 0 {
		t.Fatalf("no SMS was sent: %+v", notes[0].Deliveries)
	}
	late := log[sms].Time.Sub(notes[0].AcceptedAt.Add(giveUpAfter))
	if late < 0 && f.name != "refuse" || e2e.Measured && late > 2*time.Second {
		t.Errorf("the SMS was sent %s after the deadline, want 0s to 2s", late)
	}
}
