package dashboard

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/waiting"
)

// An account works again as soon as it sends one message, but its earlier attempts can hang until their timeout, as can
// those of a node that has crashed. This file reports them in the meantime.

// slowAfter is how long an attempt may be in flight before the overview reports it.
const slowAfter = 30 * time.Second

// countSlowAttempts returns the counts of all tenants. It returns none if they are not ready, as with a long queue.
func (d *Dashboard) countSlowAttempts(v *request) ([]waiting.Slow, error) {
	counts, err := d.slow.getUntil(v.Context(), time.After(overviewCountWait), passiveReader, "", func(ctx context.Context) ([]waiting.Slow, error) {
		return d.cfg.Inspector.CountSlow(ctx, slowAfter)
	})
	if errors.Is(err, errStillRunning) {
		return nil, nil
	}
	return counts, err
}

// slowAttemptAlerts returns an alert for each channel with slow attempts that the caller may see. It omits the accounts in
// queues, whose own alerts count those attempts.
func slowAttemptAlerts(v *request, counts []waiting.Slow, queues accountQueues) (all []alert) {
	for _, channel := range notifier.AllChannels() {
		var total int64
		var age time.Duration
		scope := ""
		for _, c := range counts {
			_, isCounted := queues[account.Key{Channel: channel, Name: c.Account}]
			isOwn := c.Tenant == v.who.Tenant && v.who.RequireType(c.Type) == nil
			isVisible := isOwn || v.who.May(calls.ReadMetrics)
			if c.Channel != string(channel) || isCounted || !isVisible {
				continue
			}
			total += c.Deliveries
			age = max(age, v.now.Sub(c.Since))
			if !isOwn {
				scope = " across all tenants and types"
			}
		}
		if total == 0 {
			continue
		}
		text := fmt.Sprintf("%s%s %s been in flight for up to %s, and may not have arrived. An attempt without a response ends at its timeout",
			formatDeliveryCount(total, string(channel)), scope, plural(total, "has", "have"), formatRoundedDuration(age))
		path := link(searchPath, "channel", string(channel), "state", string(notifier.StateSending), "within", anyTime)
		all = append(all, newAlert(delaying, text, "View deliveries", path))
	}
	return all
}
