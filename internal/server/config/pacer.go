package config

import "time"

const (
	// workBetweenPauses and pauseTime make a reload take about half as long again.
	workBetweenPauses = 2 * time.Millisecond
	pauseTime         = time.Millisecond
)

// pacer interrupts a reload, so that it does not delay deliveries. While a reload and its garbage collection keep all
// processors busy, the Go runtime polls the network only every 10 ms, and a delivery waits that long at each of its
// steps. runtime.Gosched would not help, because it does not poll the network either.
type pacer struct{ resumed time.Time }

// pause sleeps if a pause is due. A nil pacer never does.
func (p *pacer) pause() {
	if p != nil && time.Since(p.resumed) >= workBetweenPauses {
		time.Sleep(pauseTime)
		p.resumed = time.Now()
	}
}
