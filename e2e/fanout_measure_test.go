//go:build measure

package e2e

import (
	"slices"
	"testing"
	"time"
)

// Reports the time from request to provider for high-priority messages that use the same
// node and provider account as a fan-out.
func TestMeasureFanout(t *testing.T) {
	r := newFanoutRun(t)
	n := r.recipients
	probe := func(phase string, more func(probes int) bool) {
		began, posted := time.Now(), map[string]time.Time{}
		var ids []string
		for ; more(len(ids)) && time.Since(began) < r.timeout; time.Sleep(20 * time.Millisecond) {
			n++
			m := messageTo(r.sim, "code", "apns", n)
			posted[m.address()] = time.Now()
			ids = append(ids, r.nodes[0].sendThrough(m, false))
		}
		took := time.Since(began)
		r.nodes[0].settled(ids)
		var latencies []time.Duration
		for _, e := range r.sim.Effects() {
			if at, ok := posted[e.Address]; ok {
				latencies = append(latencies, e.Time.Sub(at))
			}
		}
		if slices.Sort(latencies); len(latencies) != len(ids) {
			t.Fatalf("%s: the provider received %d of %d high-priority messages", phase, len(latencies), len(ids))
		}
		t.Logf("%s: p50 %v, p99 %v (%d messages in %v)", phase, latencies[len(ids)/2], latencies[len(ids)*99/100], len(ids), took)
	}
	probe("idle", func(probes int) bool { return probes < 300 })
	upload := r.startUpload(r.nodes[0])
	r.await("EXISTS (SELECT FROM fanout)")
	probe("during the fan-out", func(probes int) bool {
		return probes%25 != 24 || r.holds("count(*) < $1 FROM outcome", n-1)
	})
	r.finishUpload(upload)
	r.recordRSS(r.nodes...)
	t.Logf("%d recipients; peak RSS %d MB", r.recipients, r.peakRSS/1e6)
}
