package crash

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// bystanders compares a healthy account on the cluster that has the outage (here) with the same account on a cluster
// that does not (elsewhere). Both get the same load at the same time, because background load on the machine can
// double a percentile within a minute.
type bystanders struct{ here, elsewhere bystanderStats }

type bystanderStats struct {
	// p99 is the 99th percentile of the time from acceptance to outcome, per round.
	p99 []time.Duration
	// cpu is the nodes' CPU time. An outage that kept the CPUs busy would slow both clusters equally, which
	// p99 would not reveal.
	cpu time.Duration
}

// outageRounds is the number of intervals in which the healthy account is measured.
const outageRounds = 7

// measureBystanders measures the healthy account on both clusters during the outage.
func (w *outageWorld) measureBystanders(calm *outageWorld) (b bystanders) {
	w.T.Helper()
	here, elsewhere := w.startBystanders(), calm.startBystanders()
	b.here.cpu, b.elsewhere.cpu = -w.cpuTime(), -calm.cpuTime()
	var rounds []e2e.Span
	for range outageRounds {
		began := time.Now()
		<-time.After(w.round)
		rounds = append(rounds, e2e.Span{From: began, To: time.Now()})
	}
	b.here.cpu, b.elsewhere.cpu = b.here.cpu+w.cpuTime(), b.elsewhere.cpu+calm.cpuTime()
	b.here.p99, b.elsewhere.p99 = w.outcomeP99(here, rounds), calm.outcomeP99(elsewhere, rounds)
	return b
}

func (w *outageWorld) startBystanders() *e2e.Flood {
	f := e2e.NewFlood(w.Cluster, w.sim, "fcm")
	w.n += 1_000_000 // reserve a range of recipient numbers
	f.Start("other", w.every, w.n)
	return f
}

// outcomeP99 stops the load and returns the 99th percentile of each round.
func (w *outageWorld) outcomeP99(f *e2e.Flood, rounds []e2e.Span) (all []time.Duration) {
	w.T.Helper()
	f.End(w.T)
	for _, s := range f.Sent {
		w.ids["other"] = append(w.ids["other"], s.ID)
	}
	for _, s := range rounds {
		var ids []string
		for _, sent := range f.SentDuring("other", s) {
			ids = append(ids, sent.ID)
		}
		var took []time.Duration
		for _, n := range w.ReadNotifications(ids) {
			if tried := n.Deliveries[0].Attempts; len(tried) > 0 {
				took = append(took, tried[len(tried)-1].FinishedAt.Sub(n.AcceptedAt))
			}
		}
		all = append(all, e2e.P99(took))
	}
	return all
}

func (w *outageWorld) cpuTime() time.Duration { return e2e.CPUTimeOf(w.T, e2e.PIDsOf(w.Nodes)) }

// checkUnaffected checks that the outage did not slow the healthy account, and returns the corresponding
// columns of the results table.
func (b *bystanders) checkUnaffected(t *testing.T) string {
	t.Helper()
	e2e.CheckLatencyRatio(t, "FCM from acceptance to outcome, 99th percentile, without and with the outage", b.elsewhere.p99, b.here.p99)
	if e2e.Measured && b.here.cpu > 2*b.elsewhere.cpu {
		t.Errorf("the nodes with the outage ran for %v, those without one for %v: want at most twice as long", b.here.cpu, b.elsewhere.cpu)
	}
	return fmt.Sprintf(" %25s %21s  %s\n",
		fmt.Sprintf("%.1f ms, %.1f ms", milliseconds(e2e.MedianDuration(b.elsewhere.p99)), milliseconds(e2e.MedianDuration(b.here.p99))),
		fmt.Sprintf("%.1f s, %.1f s", b.elsewhere.cpu.Seconds(), b.here.cpu.Seconds()), machineLoad())
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

// machineLoad returns the five-minute load average, which puts the measured times in context.
func machineLoad() string {
	b, err := os.ReadFile("/proc/loadavg")
	if f := strings.Fields(string(b)); err == nil && len(f) > 1 {
		return f[1]
	}
	return "-"
}
