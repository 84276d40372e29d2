//go:build measure

package measure

import (
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// TestMeasureFanout reports the latency of high-priority messages that share a node and provider account with a
// fan-out.
func TestMeasureFanout(t *testing.T) {
	t.Run("unlimited", func(t *testing.T) { measureFanout(t) })
	t.Run("paced", func(t *testing.T) { measureFanout(t, "-rate", "500") })
}

func measureFanout(t *testing.T, flags ...string) {
	r := e2e.NewFanoutRun(t)
	n := r.Recipients
	probe := func(phase string, more func(probes int) bool) {
		began, posted := time.Now(), map[string]time.Time{}
		var ids []string
		var accepted, arrived []time.Duration
		for ; len(ids) == 0 || more(len(ids)) && time.Since(began) < r.Timeout; time.Sleep(20 * time.Millisecond) {
			n++
			m := e2e.MessageTo(r.Sim, "code", "apns", n)
			posted[m.Address()] = time.Now()
			ids = append(ids, r.Nodes[0].MustSend(m, false))
			accepted = append(accepted, time.Since(posted[m.Address()]))
		}
		took := time.Since(began).Round(time.Second)
		r.Nodes[0].AwaitFinished(ids)
		for _, e := range r.Sim.Effects() {
			if at, ok := posted[e.Address]; ok {
				arrived = append(arrived, e.Time.Sub(at))
			}
		}
		if len(arrived) != len(ids) {
			t.Fatalf("%s: the provider received %d of %d high-priority messages", phase, len(arrived), len(ids))
		}
		slices.Sort(accepted)
		slices.Sort(arrived)
		p50, p99 := len(ids)/2, len(ids)*99/100
		t.Logf("%s (%v, %d messages): accepted after p50 %v; at the provider after p50 %v, p99 %v",
			phase, took, len(ids), accepted[p50], arrived[p50], arrived[p99])
	}
	probe("idle", func(probes int) bool { return probes < 300 })
	upload := r.StartUpload(r.Nodes[0], flags...)
	r.AwaitCondition("EXISTS (SELECT FROM fanout)")
	probe("during the fan-out", func(probes int) bool { return probes%50 != 0 || r.EvalCondition("count(*) < $1 FROM outcome", n-1) })
	r.FinishUpload(upload)
	r.RecordRSS(r.Nodes...)
	t.Logf("%d recipients; peak RSS %d MB", r.Recipients, r.PeakRSS/1e6)
}
