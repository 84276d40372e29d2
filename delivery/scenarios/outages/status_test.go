package outages

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// statusWatcher checks an engine's status as a server does.
type statusWatcher struct {
	t       *testing.T
	monitor *status.Monitor
}

func watchStatus(t *testing.T, e *deliverytest.Engine) statusWatcher {
	return statusWatcher{t, status.NewMonitor(e, slog.New(slog.DiscardHandler))}
}

// wantFor checks that the status is one of the given lines at every check of a period. An empty line means no problems.
func (w statusWatcher) wantFor(period time.Duration, want ...string) {
	w.t.Helper()
	for elapsed := time.Duration(0); elapsed < period; elapsed += status.Interval {
		time.Sleep(status.Interval)
		if err := w.monitor.Check(w.t.Context()); err != nil {
			w.t.Fatal(err)
		}
		problems := status.Alarms(w.monitor.Problems())
		for i := range problems {
			problems[i].Detail = ""
		}
		if got := strings.Join(status.Lines(problems), "\n"); !slices.Contains(want, got) {
			w.t.Fatalf("after %s: got %q, want %q", elapsed, got, want)
		}
	}
}

const emailHasStopped = "Deliveries on email are waiting for an account that has stopped sending"

// With one waiting message, the account's stall lapses between retries. The outage is still reported until a send.
func TestStatus_QuietOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		main := always(reaction{Behavior: deliverytest.Behavior{Result: deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonProviderError)}})
		o := startOutage(t, traffic{}, main, nil)
		w := watchStatus(t, o.Engine)
		o.Accept(deliverytest.PairMessage("send_first", "a"))
		time.Sleep(2 * time.Minute)
		const held = emailHasStopped + "; once the provider works, send any message through the account to release its held retries sooner"
		w.wantFor(30*time.Second, emailHasStopped, held) // the two delays before the hold last up to 150 seconds
		w.wantFor(8*time.Minute, held)
		main.mu.Lock()
		main.script = always(accepted).script
		main.mu.Unlock()
		o.Accept(deliverytest.PairMessage("send_first", "b"))
		time.Sleep(time.Minute)
		w.wantFor(time.Minute, "")
	})
}

func TestStatus_Failover(t *testing.T) {
	t.Parallel()
	deliverytest.RunPair(t, "a delivery that is tied to the primary", func(p *deliverytest.ProviderPair) {
		w := watchStatus(p.T, p.Engine)
		p.Main.Set(deliverytest.Unreachable)
		p.Submit(deliverytest.PairMessage("send_first", "first"))
		w.wantFor(2*time.Minute, "")
		p.Accept(deliverytest.PairMessage("keyed", "tied"))
		time.Sleep(time.Minute)
		w.wantFor(5*time.Minute, emailHasStopped)
		p.Main.Set(deliverytest.Working)
		time.Sleep(15 * time.Minute)
		w.wantFor(time.Minute, "")
	})
}

// The failed checks of one waiting message keep up the alarm, also across a restart.
func TestStatus_FailingLiveCheck(t *testing.T) {
	t.Parallel()
	const smsHasStopped = "Deliveries on sms are waiting for an account that has stopped sending"
	synctest.Test(t, func(t *testing.T) {
		r := deliverytest.StartQuietRun(t,
			deliverytest.QuietOutage{Check: deliverytest.FailsWithSends, Phases: deliverytest.FailFor(30*time.Minute, deliverytest.Result500)})
		r.Submit("alert")
		w := watchStatus(t, r.Node(0).Engine)
		w.wantFor(2*time.Minute, "", smsHasStopped)
		w.wantFor(13*time.Minute, smsHasStopped)
		r.Node(0).Stop()
		w = watchStatus(t, r.StartNode(true).Engine)
		w.wantFor(15*time.Minute-status.Interval, smsHasStopped)
		time.Sleep(time.Minute)
		w.wantFor(time.Minute, "")
	})
}
