package dashboard

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

// maxAlerts is the number of alerts that are visible without expanding the list, unless more must stay visible.
const maxAlerts = 4

var (
	lastHour = period{"1h", "1 hour", time.Hour}
	lastDay  = period{"24h", "24 hours", 24 * time.Hour}
)

var overviewRanges = []period{
	{"15m", "15 min", 15 * time.Minute}, lastHour, {"6h", "6 hours", 6 * time.Hour},
	lastDay, {"7d", "7 days", 7 * 24 * time.Hour},
}

type overviewPage struct {
	Alerts, MoreAlerts []alert
	Range              period
	Ranges             []period
	// Stats is nil if StatsError is set.
	Stats      *statistics
	StatsError string
	Queue      *queueView
	// IsCountingQueue is true if Queue is nil because its count has not finished.
	IsCountingQueue bool
	Accounts        []accountStatus
	// SamplePath links to a sample request, for a dashboard without activity.
	SamplePath string

	groups func() (admin.UnresolvedGroups, error)
}

// attentionCount is a number of deliveries that need attention. More is true if it is a lower limit.
type attentionCount struct {
	Count int64
	More  bool
	Path  string
}

// ReportsExpiries reports whether a figure or an alert counts expired deliveries, which "Needs attention" may omit.
func (p *overviewPage) ReportsExpiries() bool {
	hasOmittedExpiries := func(t *typeFigures) bool { return t.Expired > 0 && t.Order != notifier.OrderSendFirst }
	if p.Stats != nil && slices.ContainsFunc(p.Stats.Types, hasOmittedExpiries) {
		return true
	}
	return slices.ContainsFunc(slices.Concat(p.Alerts, p.MoreAlerts), func(a alert) bool { return a.isExpiry })
}

// SearchStopped reports whether the search for unresolved deliveries omitted older notifications.
func (p *overviewPage) SearchStopped() bool {
	found, _ := p.groups() // collectAlerts reports the error
	return !found.StoppedAt.IsZero()
}

// NeedsAttention counts the deliveries that need attention now, of one type or, if typ is empty, of all. It returns nil if
// the count failed or is still running, which collectAlerts reports.
func (p *overviewPage) NeedsAttention(typ string) *attentionCount {
	found, err := p.groups()
	if err != nil {
		return nil
	}
	count := &attentionCount{Path: link(attentionPath, "type", typ)}
	for _, g := range found.Groups {
		count.More = count.More || g.More // the uncounted deliveries can be of any type
		if typ == "" || g.Type == typ {
			count.Count += g.Count
		}
	}
	// With a long history, the search always stops, so a healthy type would show "at least 0" forever.
	if count.Count > 0 && p.SearchStopped() {
		count.More = true
	}
	return count
}

func (d *Dashboard) showOverview(v *request) (result, error) {
	selected, err := parsePeriod("range", cmp.Or(v.URL.Query().Get("range"), "1h"), overviewRanges)
	if err != nil {
		return result{}, err
	}
	stats := async(func() (*statistics, error) { return d.loadStatistics(v, selected) })
	groups := async(func() (admin.UnresolvedGroups, error) { return d.listGroups(v, overviewCountWait, passiveReader) })
	problems := d.awaitProblems(v)
	queue := async(func() (*queueView, error) { return d.loadQueue(v, problems) })
	body := &overviewPage{Range: selected, Ranges: overviewRanges, SamplePath: d.sampleRequestPath(v), groups: groups}
	body.Accounts = d.listAccounts(v, problems)
	body.Alerts, body.MoreAlerts = collapseAlerts(d.collectAlerts(v, problems, body.Accounts, queue, groups))
	body.Queue, err = queue() // collectAlerts reports a failure
	body.IsCountingQueue = errors.Is(err, errStillRunning)
	body.Stats, err = stats()
	body.StatsError = d.sectionError(v, err)
	return result{page: "overview", title: "Overview", body: body}, nil
}

// collapseAlerts splits sorted alerts into those that are visible and the rest.
func collapseAlerts(alerts []alert) (visible, collapsed []alert) {
	for i, a := range alerts {
		if i < maxAlerts || a.severity <= delaying || a.pinned {
			visible = append(visible, a)
		} else {
			collapsed = append(collapsed, a)
		}
	}
	return visible, collapsed
}

// chartInterval returns the interval of the charts. Beyond an hour, it is a multiple of 15 minutes,
// for which the ledger stores sums.
func chartInterval(length time.Duration) time.Duration {
	switch {
	case length <= time.Hour:
		return time.Minute
	case length <= 24*time.Hour:
		return 15 * time.Minute
	}
	return 2 * time.Hour
}

// chartRange returns the start and the interval of a period's charts.
func chartRange(p period, now time.Time) (since time.Time, step time.Duration) {
	step = chartInterval(p.length)
	return now.UTC().Truncate(step).Add(step - p.length), step
}

// loadTallies returns the tallies of all of the tenant's types. Callers share the result, and must not modify it.
func (d *Dashboard) loadTallies(v *request, p period) ([]ledger.Tally, error) {
	since, step := chartRange(p, v.now)
	return d.tallies.get(v.Context(), p.Value+" "+v.who.Tenant, func(ctx context.Context) ([]ledger.Tally, error) {
		return d.cfg.Engine.Tallies(ctx, tally.Activity(v.who.Tenant), since, step)
	})
}

// loadStatistics returns the figures of the types that the caller may access.
func (d *Dashboard) loadStatistics(v *request, p period) (*statistics, error) {
	tallies, err := d.loadTallies(v, p)
	if err != nil {
		return nil, err
	}
	since, step := chartRange(p, v.now)
	s := sumTallies(tallies, v.who, since, step, int(p.length/step))
	for _, t := range s.Types {
		if policy := d.policy(t.Type); policy != nil {
			t.Order = policy.Order
		}
	}
	return s, nil
}
