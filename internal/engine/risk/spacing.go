package risk

import (
	"time"

	"github.com/notifier/notifier"
)

const (
	// maxSpacing limits the time between two probes that can lose their message, in probe intervals.
	maxSpacing = 24
	// probesBeforeExpiry is how many such probes must fit in the time that any waiting delivery has left.
	probesBeforeExpiry = 10
)

// Candidate is a delivery that waits behind an open circuit breaker.
type Candidate struct {
	Level    Level
	Priority notifier.Priority
	// TimeLeft is the time until it expires or misses its key window.
	TimeLeft time.Duration
}

// ProbeSpacing returns how long after a probe has lost an [OnlyAttempt] message the next such probe must wait. outage is
// how long the circuit breaker had been open by then. The spacing equals that time, so it doubles with each loss.
func ProbeSpacing(outage, probeInterval time.Duration, waiting []Candidate) time.Duration {
	spacing := min(outage, maxSpacing*probeInterval)
	for _, c := range waiting {
		if c.Level == OnlyAttempt && c.Priority == notifier.PriorityHigh {
			return 0 // a person is waiting, and the outage may be over
		}
		spacing = min(spacing, c.TimeLeft/probesBeforeExpiry)
	}
	return max(0, spacing)
}
