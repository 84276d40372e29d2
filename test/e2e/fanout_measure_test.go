//go:build measure

package e2e

import (
	"slices"
	"testing"
	"time"
)

// TestMeasureFanout reports the latency of high-priority messages that share a node and provider account with a
// fan-out.
func TestMeasureFanout(t *testing.T) {
	t.Run("unlimited", func(t *testing.T) { measureFanout(t) })
	t.Run("paced", func(t *testing.T) { measureFanout(t, "-rate", "500") })
}

func measureFanout(t *testing.T, flags ...string) {
	r := newFanoutRun(t)
	n := r.recipients
	probe := func(phase string, more func(probes int) bool) {
		began, posted := time.Now(), map[string]time.Time{}
		var ids []string
		var accepted, arrived []time.Duration
		for ; len(ids) == 0 || more(len(ids)) && time.Since(began) < r.timeout; time.Sleep(20 * time.Millisecond) {
			n++
			m := messageTo(r.sim, "code", "apns", n)
			posted[m.address()] = time.Now()
			ids = append(ids, r.nodes[0].mustSend(m, false))
			accepted = append(accepted, time.Since(posted[m.address()]))
		}
		took := time.Since(began).Round(time.Second)
		r.nodes[0].awaitFinished(ids)
		for _, e := range r.sim.Effects() {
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
	upload := r.startUpload(r.nodes[0], flags...)
	r.awaitCondition("EXISTS (SELECT FROM fanout)")
	probe("during the fan-out", func(probes int) bool { return probes%50 != 0 || r.evalCondition("count(*) < $1 FROM outcome", n-1) })
	r.finishUpload(upload)
	r.recordRSS(r.nodes...)
	t.Logf("%d recipients; peak RSS %d MB", r.recipients, r.peakRSS/1e6)
}
