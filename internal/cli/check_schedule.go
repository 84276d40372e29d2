package cli

import (
	"cmp"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/text/phrase"
	"github.com/notifier/notifier/policy"
)

// describeSchedules describes the retry schedule of each type and channel.
func describeSchedules(p *config.Project) (lines []string) {
	for _, typ := range p.Policies.Types() {
		pol := p.Policies.Policy(typ)
		for _, c := range request.ChannelRetries(pol) {
			lines = append(lines, fmt.Sprintf("%s %s (%s): maximum retry delays %s (50%% jitter; longer after an unknown outcome); %s; expires after %s",
				typ, c.Name, pol.Order, describeDelays(pol, c.Retry), describeAttemptLimits(c.Retry), pol.ExpiresAfter))
		}
	}
	return lines
}

// describeDelays lists the retry delays that apply if no outcome is unknown and no provider requests a delay.
func describeDelays(p *policy.Policy, r notifier.Retry) string {
	var waits []string
	total := time.Duration(0)
	// Without a limit, the delays start to double at the attempt that the default limit would make the last.
	for n := range cmp.Or(r.MaxAttempts, p.Retry.MaxAttempts) - 1 {
		wait := delivery.Backoff(r, n, false, 1)
		total += wait
		if total >= p.ExpiresAfter || wait <= 0 {
			return phrase.List(waits)
		}
		waits = append(waits, wait.String())
	}
	if r.MaxAttempts == 0 {
		waits = append(waits, "then doubling")
	}
	return phrase.List(waits)
}

func describeAttemptLimits(r notifier.Retry) string {
	text := "no attempt limit"
	if r.MaxAttempts > 0 {
		text = phrase.Count(r.MaxAttempts, "attempt")
	}
	if r.MaxUnknown > 0 {
		text += fmt.Sprintf(", up to %d with an unknown outcome", r.MaxUnknown)
	}
	return text
}
