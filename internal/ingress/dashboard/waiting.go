package dashboard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/waiting"
)

// waitingCountWait limits how long the overview waits for the counts of the queue in an outage. Counting a long queue takes
// seconds, so it continues in the background, and a later refresh shows the result.
const waitingCountWait = 100 * time.Millisecond

// accountQueue describes the deliveries that wait for an account.
type accountQueue struct {
	// types holds the counts of the caller's tenant and types, largest first, and own is their sum.
	types []waiting.Count
	own   int64
	// total covers all tenants if the caller may read the metrics, like the queue summary. Otherwise it equals own.
	total int64
	// problem explains why the counts are missing.
	problem string
}

// accountQueues holds the queues of the accounts that have a problem.
type accountQueues map[account.Key]accountQueue

// loadAccountQueues counts the deliveries that wait for each account that has an alert, or a critical problem.
func (d *Dashboard) loadAccountQueues(v *request, accounts []accountStatus, problems []status.Problem) accountQueues {
	var ids []account.Key
	for _, a := range accounts {
		if a.HasOutage || a.DeferredRetries != nil {
			ids = append(ids, a.subject().Account)
		}
	}
	for _, p := range problems {
		id := p.Subject.Account
		holdsUp := p.Level == status.Critical && !p.Kind.AfterSend
		if holdsUp && id != (account.Key{}) && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	deadline := time.Now().Add(waitingCountWait)
	queues := accountQueues{}
	for _, id := range ids {
		queues[id] = d.loadAccountQueue(v, id, time.After(time.Until(deadline)))
	}
	return queues
}

// loadAccountQueue returns the caller's part of a count that all tenants share, because it reads the account's whole queue.
func (d *Dashboard) loadAccountQueue(v *request, id account.Key, deadline <-chan time.Time) (q accountQueue) {
	counts, err := d.waiting.getUntil(v.Context(), deadline, passiveReader, id.String(), func(ctx context.Context) ([]waiting.Count, error) {
		return d.countWaiting(ctx, id)
	})
	if errors.Is(err, errStillRunning) {
		return accountQueue{problem: "Its waiting deliveries are still being counted"}
	}
	if d.sectionError(v, err) != "" {
		return accountQueue{problem: "Its waiting deliveries could not be counted"}
	}
	for _, c := range counts {
		isOwn := c.Tenant == v.who.Tenant && v.who.RequireType(c.Type) == nil
		if isOwn {
			q.types = append(q.types, c)
			q.own += c.Deliveries
		}
		if isOwn || v.who.May(calls.ReadMetrics) {
			q.total += c.Deliveries
		}
	}
	slices.SortStableFunc(q.types, func(a, b waiting.Count) int { return cmp.Compare(b.Deliveries, a.Deliveries) })
	return q
}

// countWaiting counts one account's queue at a time. SQLite has two connections for reads, and API requests and the
// attachments of emails need one.
func (d *Dashboard) countWaiting(ctx context.Context, id account.Key) ([]waiting.Count, error) {
	select {
	case d.countingWaiting <- struct{}{}:
		defer func() { <-d.countingWaiting }()
		return d.cfg.Inspector.CountWaiting(ctx, id.Channel, id.Name)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// describe states how many deliveries wait, or returns "" if none are known to.
func (q accountQueue) describe() string {
	switch {
	case q.total == 0:
		return ""
	case q.total > q.own:
		return describeWaiting(q.total, "") + " across all tenants and types"
	}
	return describeWaiting(q.own, "")
}

func describeWaiting(n int64, typ string) string {
	return fmt.Sprintf("%s %s waiting", formatDeliveryCount(n, typ), plural(n, "is", "are"))
}

// countsType reports whether a queue on a channel has deliveries of a type.
func (queues accountQueues) countsType(ch notifier.Channel, typ string) bool {
	for id, q := range queues {
		if id.Channel == ch && slices.ContainsFunc(q.types, func(c waiting.Count) bool { return c.Type == typ }) {
			return true
		}
	}
	return false
}

// nestWaitingTypes lists the types that wait for an account below its first alert, or states why they are missing.
func nestWaitingTypes(alerts []alert, queues accountQueues) {
	for id, q := range queues {
		i := slices.IndexFunc(alerts, func(a alert) bool { return a.subject.Account == id })
		if i < 0 {
			continue
		}
		if q.problem != "" {
			alerts[i].Text = strings.TrimSuffix(alerts[i].Text, ".") + ". " + q.problem
		}
		var effects []alert
		for _, c := range q.types {
			path := link(searchPath, "type", c.Type, "channel", string(id.Channel), "account", id.Name,
				"state", string(notifier.StatePending+","+notifier.StateSending), "within", anyTime)
			e := newAlert(alerts[i].severity, describeWaiting(c.Deliveries, c.Type), "View deliveries", path)
			e.victim = c.Type
			e.waiting = c.Deliveries
			effects = append(effects, e)
		}
		alerts[i] = alerts[i].withEffects(effects...)
	}
}
