package crash

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// drainTimeout is how long draining may make no progress. The retry budget can defer a retry for five minutes.
const drainTimeout = 5*time.Minute + testkit.Timeout

// drain waits until every delivery has finished. If that stops making progress, it prints their timelines and fails.
func (p *proof) drain() {
	fewest, progressed, reported := -1, time.Now(), time.Now()
	for {
		p.resumeAll()
		left, err := p.countUnfinished()
		switch {
		case err != nil: // a pooled connection may have broken when Postgres crashed
		case left == 0:
			return
		case fewest < 0 || left < fewest:
			fewest, progressed = left, time.Now()
		}
		if time.Since(progressed) > drainTimeout {
			p.t.Fatalf("%d deliveries made no progress for %s (%v):\n%s", left, drainTimeout, err, p.describeUnfinished())
		}
		// A long wait can be a bug even if it ends, so leave a record of it.
		if time.Since(progressed) > time.Minute && time.Since(reported) > time.Minute {
			p.t.Logf("still waiting for %d deliveries:\n%s", left, p.describeUnfinished())
			reported = time.Now()
		}
		time.Sleep(e2e.ByScale(100*time.Millisecond, time.Second))
	}
}

func (p *proof) countUnfinished() (n int, err error) {
	backlog, err := p.ledger.Backlog(p.t.Context())
	for _, b := range backlog {
		if !b.State.Finished() {
			n += b.Count
		}
	}
	return n, err
}

// describeUnfinished returns the timelines of the notifications with an unfinished delivery, up to 500 in each state,
// and the state of each node's circuit breakers.
func (p *proof) describeUnfinished() string {
	var b strings.Builder
	fmt.Fprintf(&b, "at %s\n", time.Now().UTC().Format(time.RFC3339))
	for _, state := range []notifier.State{notifier.StatePending, notifier.StateSending} {
		page, _ := p.search(p.api, "limit=500&state="+string(state))
		for i := range page {
			timeline, err := json.Marshal(page[i])
			p.RequireNoError(err)
			fmt.Fprintf(&b, "%s\n", timeline)
		}
	}
	for i, s := range p.Nodes {
		if s.URL() == "" {
			continue
		}
		for line := range strings.Lines(s.Metrics()) {
			if strings.HasPrefix(line, "notifier_breaker_state") || strings.HasPrefix(line, e2e.FailedOverMetric) {
				fmt.Fprintf(&b, "node %d: %s", i, line)
			}
		}
	}
	return b.String()
}
