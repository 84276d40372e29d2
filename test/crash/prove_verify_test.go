package crash

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/language"
	textmessage "golang.org/x/text/message"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/reconcile"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/text/phrase"
)

// A verdict holds the results of "notifier reconcile" and of the harness's own checks.
type verdict struct {
	report   *reconcile.Report
	exitCode int
	// broken lists the violations that the test found. disagreements lists where its totals differ from reconcile's.
	broken, disagreements []string
	// mislisted describes the notifications that the lists of possible duplicates and losses got wrong.
	mislisted []string
	totals    map[notifier.Order]*proveTotals
}

// sharedTotals are the figures that both the test and "notifier reconcile" compute.
type sharedTotals struct {
	Notifications, Messages, Duplicates, Requested, Unknown, UnknownArrived, Unfinished int
}

type proveTotals struct {
	sharedTotals
	arrived, byFallback, byBackup, byRedrive, withdrawn, lost int
	possiblyDuplicated, possiblyLost                          listTotals
}

func (p *proof) verify() *verdict {
	url := p.Nodes[0].URL()
	report, exit := e2e.RunReconcile(p.t, p.bin, url, "-slack", "0s", "-stuck-after", "0s", "-exclusive",
		"-provider-log", e2e.ProviderLogPath(p.primary), "-provider-log", e2e.ProviderLogPath(p.sim))
	p.logProgress("reconciled")
	v := &verdict{report: report, exitCode: exit.ExitCode(), totals: map[notifier.Order]*proveTotals{e2e.BothOrders[0]: {}, e2e.BothOrders[1]: {}}}
	notifications, primary, others := p.readAll(url), p.primary.Effects(), p.sim.Effects()
	log := slices.Concat(primary, others)
	for _, b := range append(e2e.CheckLog(log, notifications), e2e.CheckAccounts(primary, others, notifications)...) {
		v.broken = append(v.broken, b.String())
	}
	effects := p.countEffectsByDelivery()
	borrowed := map[string]bool{}
	for i := range others {
		if others[i].TookEffect && others[i].Channel == "email" {
			borrowed[others[i].Delivery] = true
		}
	}
	for i := range notifications {
		if slices.ContainsFunc(notifications[i].Deliveries, func(d notifier.DeliveryState) bool { return borrowed[d.ID.String()] }) {
			v.totals[notifications[i].Order].byBackup++
		}
		if problem := v.totals[notifications[i].Order].add(&notifications[i], effects, p.message(i).Version == 1); problem != "" {
			timeline, _ := json.Marshal(notifications[i])
			v.broken = append(v.broken, fmt.Sprintf("%s: %s", problem, timeline))
		}
	}
	p.checkLists(v, notifications, effects)
	for order, totals := range v.totals {
		if diff := cmp.Diff(totals.sharedTotals, sumReportRows(report, order)); diff != "" {
			v.disagreements = append(v.disagreements, fmt.Sprintf("%s (-harness +reconcile):\n%s", order, diff))
		}
	}
	return v
}

// readAll returns the notifications, indexed by message number. It requires exactly one for each idempotency key.
func (p *proof) readAll(url string) []notifier.Notification {
	api, err := client.New(client.Config{URL: url})
	p.RequireNoError(err)
	all := make([]notifier.Notification, p.notifications)
	for cursor, more := "", true; more; more = cursor != "" {
		var page []notifier.Notification
		page, cursor = p.search(api, "limit=500&cursor="+cursor)
		for _, n := range page {
			i, err := strconv.Atoi(n.Key)
			if p.RequireNoError(err); !all[i].ID.IsZero() {
				p.t.Errorf("key %s created both %s and %s", n.Key, all[i].ID, n.ID)
			}
			all[i] = n
		}
	}
	if i := slices.IndexFunc(all, func(n notifier.Notification) bool { return n.ID.IsZero() }); i >= 0 {
		p.t.Fatalf("key %d is not in the ledger", i)
	}
	return all
}

// add counts a notification that should arrive once, and describes any broken guarantee.
func (t *proveTotals) add(n *notifier.Notification, effects map[string]int, superseded bool) (problem string) {
	var messages, requested int
	for _, d := range n.Deliveries {
		count := effects[d.ID.String()]
		if messages > 0 && d.RedriveOf != (notifier.DeliveryID{}) {
			requested += min(count, 1)
		}
		if messages == 0 && d.RedriveOf != (notifier.DeliveryID{}) && slices.ContainsFunc(n.Deliveries, wasRedriven) {
			t.byRedrive += min(count, 1)
		}
		if messages == 0 && d.Hop > 1 {
			t.byFallback += min(count, 1)
		}
		if d.State == notifier.StateUnknown {
			t.Unknown++
			t.UnknownArrived += min(count, 1)
		}
		messages += count
	}
	duplicates := max(0, messages-1-requested)
	t.Notifications++
	t.Messages += messages
	t.Requested += requested
	t.Duplicates += duplicates
	t.Unfinished += n.Counts[notifier.StatePending] + n.Counts[notifier.StateSending]
	switch {
	case messages > 0:
		if t.arrived++; n.Order == notifier.OrderClaimFirst && duplicates > 0 {
			return "duplicated"
		}
		if n.Order == notifier.OrderSendFirst && neededRedrive(n, effects) {
			return "arrived only after a redrive"
		}
	case wasWithdrawn(n, superseded):
		t.withdrawn++
	default:
		if t.lost++; n.Order == notifier.OrderSendFirst || n.State != notifier.StateUnknown {
			return "lost"
		}
	}
	return ""
}

// wasWithdrawn reports whether n was cancelled, or was dropped because a newer version superseded it.
func wasWithdrawn(n *notifier.Notification, superseded bool) bool {
	return slices.ContainsFunc(n.Deliveries, func(d notifier.DeliveryState) bool {
		return d.State == notifier.StateCancelled || superseded && d.Reason == notifier.ReasonStale
	})
}

func sumReportRows(report *reconcile.Report, order notifier.Order) (sum sharedTotals) {
	for _, row := range report.Rows {
		if c := row.Provider; row.Order == order && c != nil {
			sum.Notifications += row.Notifications
			sum.Unfinished += row.Open + row.Stuck
			sum.Messages += c.Messages
			sum.Duplicates += c.Duplicates
			sum.Requested += c.Requested
			sum.Unknown += c.Unknown
			sum.UnknownArrived += c.UnknownArrived
		}
	}
	return sum
}

// formatResultsMarkdown returns the results for docs/development/benchmarks.md.
func (p *proof) formatResultsMarkdown(v *verdict) string {
	var b strings.Builder
	printer := textmessage.NewPrinter(language.English)
	const notifications, copies, deliveries = "Notifications", "Extra copies", "Deliveries"
	row := func(name, counts string, claimFirst, sendFirst int) {
		b.WriteString(printer.Sprintf("| %s | %s | %d | %d |\n", name, counts, claimFirst, sendFirst))
	}
	c, s := v.totals[notifier.OrderClaimFirst], v.totals[notifier.OrderSendFirst]
	b.WriteString("| | Counts | `claim_first` | `send_first` |\n|---|---|---:|---:|\n")
	row("Accepted", notifications, c.Notifications, s.Notifications)
	row("Arrived", notifications, c.arrived, s.arrived)
	row("Arrived through a fallback", notifications, c.byFallback, s.byFallback)
	row("Arrived through the backup account", notifications, c.byBackup, s.byBackup)
	row("Arrived only after a redrive", notifications, c.byRedrive, s.byRedrive)
	row("Cancelled or superseded", notifications, c.withdrawn, s.withdrawn)
	row("**Lost**", notifications, c.lost, s.lost)
	row("**Duplicates**", copies, c.Duplicates, s.Duplicates)
	row("Duplicates that an operator requested", copies, c.Requested, s.Requested)
	row("Ended as `unknown`", deliveries, c.Unknown, s.Unknown)
	row("Ended as `unknown`, but arrived", deliveries, c.UnknownArrived, s.UnknownArrived)
	row("**Stuck**", deliveries, c.Unfinished, s.Unfinished)
	row("Listed as possibly duplicated", notifications, c.possiblyDuplicated.listed, s.possiblyDuplicated.listed)
	row("Listed, and really duplicated", notifications, c.possiblyDuplicated.real, s.possiblyDuplicated.real)
	row("Listed as possibly lost", notifications, c.possiblyLost.listed, s.possiblyLost.listed)
	row("Listed, and really lost", notifications, c.possiblyLost.real, s.possiblyLost.real)
	var faults, actions []string
	for _, name := range slices.Sorted(maps.Keys(p.faults)) {
		faults = append(faults, fmt.Sprintf("%s (%d)", name, p.faults[name]))
	}
	for _, name := range slices.Sorted(maps.Keys(p.actions)) {
		actions = append(actions, phrase.Count(p.actions[name], name))
	}
	fmt.Fprintf(&b, "\nFaults: %s.\nOperator actions: %s.\nThe run took %s.\n", strings.Join(faults, ", "), strings.Join(actions, ", "), time.Since(p.began).Round(time.Second))
	return b.String()
}
