package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"
)

// bystanders are messages through an account whose provider is well, sent at the
// same steady rate to the nodes with the outage (here) and to nodes without one
// (elsewhere). At the same time, since what else a machine does comes and goes,
// and doubles a percentile from one minute to the next.
type bystanders struct{ here, elsewhere passage }

// passage is what the bystanders of one world met.
type passage struct {
	// p99 is the 99th percentile from acceptance to outcome, round by round.
	p99 []time.Duration
	// cpu is what the nodes ran for: an outage that keeps the processors busy
	// would delay both.
	cpu time.Duration
}

// outageRounds is how often the bystanders are looked at.
const outageRounds = 7

// bystanders sends them while the outage lasts.
func (w *outageWorld) bystanders(calm *outageWorld) (b bystanders) {
	w.t.Helper()
	here, elsewhere := w.steady(), calm.steady()
	b.here.cpu, b.elsewhere.cpu = -w.processorTime(), -calm.processorTime()
	var rounds []span
	for range outageRounds {
		began := time.Now()
		<-time.After(w.round)
		rounds = append(rounds, span{began, time.Now()})
	}
	b.here.cpu, b.elsewhere.cpu = b.here.cpu+w.processorTime(), b.elsewhere.cpu+calm.processorTime()
	b.here.p99, b.elsewhere.p99 = w.outcomeP99(here, rounds), calm.outcomeP99(elsewhere, rounds)
	return b
}

// steady starts the bystanders of one world.
func (w *outageWorld) steady() *flood {
	f := &flood{c: w.cluster, stop: make(chan struct{}), to: func(n int) map[string][]map[string]string {
		return map[string][]map[string]string{"fcm": {{"token": fmt.Sprintf("fGh-12345678:APA91b%0120d", n)}}}
	}}
	w.n += 1_000_000 // as many numbers are theirs
	f.start("other", w.every, w.n)
	return f
}

// outcomeP99 ends a flood and returns the percentile of each round.
func (w *outageWorld) outcomeP99(f *flood, rounds []span) (all []time.Duration) {
	w.t.Helper()
	f.end(w.t)
	for _, s := range f.sent {
		w.ids["other"] = append(w.ids["other"], s.id)
	}
	for _, s := range rounds {
		var ids []string
		for _, sent := range f.of("other", s) {
			ids = append(ids, sent.id)
		}
		var took []time.Duration
		for _, n := range w.notes(ids) {
			if tried := n.Deliveries[0].Attempts; len(tried) > 0 {
				took = append(took, tried[len(tried)-1].FinishedAt.Sub(n.AcceptedAt))
			}
		}
		all = append(all, p99(took))
	}
	return all
}

// processorTime is what the nodes have run for.
func (w *outageWorld) processorTime() (total time.Duration) {
	for _, s := range w.nodes {
		p, err := procfs.NewProc(s.cmd.Process.Pid)
		if err != nil {
			continue
		}
		if stat, err := p.Stat(); err == nil {
			total += time.Duration(stat.CPUTime() * float64(time.Second))
		}
	}
	return total
}

// check holds the bystanders of the outage to those without one, and returns
// their part of the table's line.
func (b *bystanders) check(t *testing.T) string {
	t.Helper()
	withinTwenty(t, "FCM from acceptance to outcome, 99th percentile, without and with the outage", b.elsewhere.p99, b.here.p99)
	if measured && b.here.cpu > 2*b.elsewhere.cpu {
		t.Errorf("the nodes with the outage ran for %v, those without one for %v: want at most twice as long", b.here.cpu, b.elsewhere.cpu)
	}
	return fmt.Sprintf(" %25s %21s  %s\n",
		fmt.Sprintf("%.1f ms, %.1f ms", milliseconds(middling(b.elsewhere.p99)), milliseconds(middling(b.here.p99))),
		fmt.Sprintf("%.1f s, %.1f s", b.elsewhere.cpu.Seconds(), b.here.cpu.Seconds()), machineLoad())
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

// machineLoad is how many processes wanted a processor during the last five
// minutes: what the latencies and the time are to be read by.
func machineLoad() string {
	b, err := os.ReadFile("/proc/loadavg")
	if f := strings.Fields(string(b)); err == nil && len(f) > 1 {
		return f[1]
	}
	return "-"
}
