package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/status"
)

// This file shows the problems of /statusz on the overview, so that it explains every alarm.

// statusProblems returns the problems of /statusz that concern the caller, except the degraded components.
func (d *Dashboard) statusProblems(v *request) ([]status.Problem, error) {
	monitor, ok := d.desk.Health.(calls.Monitor)
	if !ok {
		return nil, nil
	}
	problems, err := calls.AwaitProblems(v.Context(), monitor)
	return slices.DeleteFunc(slices.Clone(problems), func(p status.Problem) bool { return !concerns(p, v.who) }), err
}

func concerns(p status.Problem, who *calls.Caller) bool {
	switch {
	case who.May(calls.ReadMetrics):
		return true
	case p.Tenant != "":
		return p.Tenant == who.Tenant
	case p.Subject.Type.Type != "":
		return false // the failures may be another tenant's, and failingAlerts reports the caller's own
	}
	return who.Tenant == calls.DefaultTenant // the other problems are about the site's accounts
}

// accountPartlyDown is the state that the dashboard shows for an account whose partial outage /statusz reports. It is not
// AccountPartlyFailing, which means that the account's settings need a fix.
const accountPartlyDown notifier.AccountState = "many requests fail"

// markPartlyDown returns a copy of accounts in which none counts as working if a problem reports it as partly down.
func markPartlyDown(accounts []notifier.AccountView, problems []status.Problem) []notifier.AccountView {
	marked := slices.Clone(accounts)
	for i, a := range marked {
		isReported := func(p status.Problem) bool { return p.PartlyDown && p.Subject == accountSubject(a.Channel, a.Name) }
		if a.State == notifier.AccountWorking && slices.ContainsFunc(problems, isReported) {
			marked[i].State = accountPartlyDown
		}
	}
	return marked
}

// addProblems gives each problem one red alert. An existing alert about its subject has more detail, so it is kept.
// No such alert describes a problem after the send.
func addProblems(alerts []alert, problems []status.Problem, who *calls.Caller) []alert {
	for _, p := range problems {
		i := slices.IndexFunc(alerts, func(a alert) bool { return a.subject == p.Subject })
		if i >= 0 && !p.AfterSend {
			alerts[i].severity = severityOfProblem(p)
			if p.Remedy != "" {
				alerts[i].Text = strings.TrimSuffix(alerts[i].Text, ".") + ". " + formatSentence(p.Remedy)
			}
			continue
		}
		// Without details, several problems can have the same text.
		added := problemAlert(p, who.May(calls.ReadMetrics))
		if p.Tenant != "" && p.Tenant != who.Tenant {
			added = added.withoutLink("Its deliveries are visible only to an API key of that tenant")
		}
		if !slices.ContainsFunc(alerts, func(a alert) bool { return a.Text == added.Text }) {
			alerts = append(alerts, added)
		}
	}
	return alerts
}

func problemAlert(p status.Problem, detailed bool) alert {
	channel := cmp.Or(p.Subject.Account.Channel, p.Subject.Lane.Channel, p.Subject.Type.Channel)
	state := notifier.StatePending
	if p.AfterSend {
		state = notifier.StateSent
	}
	affected := link(searchPath, "channel", string(channel), "state", string(state), "within", "7d")
	return newAlert(severityOfProblem(p), p.Line(detailed), "View "+string(state), affected)
}

func severityOfProblem(p status.Problem) severity {
	if p.Subject.Account != (status.AccountID{}) {
		return outage
	}
	return blocking
}

func accountSubject(ch notifier.Channel, name string) status.Subject {
	return status.Subject{Account: status.AccountID{Channel: ch, Name: name}}
}

// laneReader is an inspector that reports the queue by account and priority.
type laneReader interface {
	Queue(ctx context.Context) (status.Queue, error)
}

var _ laneReader = (*admin.Service)(nil)

// overdueAlerts reports the overdue deliveries and receipts that /statusz omits: those of tenants' own accounts, or all
// of them if the dashboard is embedded in a server without that route.
func (d *Dashboard) overdueAlerts(v *request, queue func() (*queueView, error)) (all []alert, err error) {
	if !d.mayReadQueue(v) {
		return nil, nil
	}
	reader, ok := d.cfg.Inspector.(laneReader)
	if !ok {
		return d.overdueChannelAlerts(v, queue)
	}
	lanes, err := d.lanes.get(v.Context(), "", reader.Queue)
	_, monitored := d.desk.Health.(calls.Monitor)
	isOmitted := func(a status.Account) bool { return !monitored || !a.BelongsToSite }
	deliveries := status.Overdue(lanes, isOmitted, d.policies(), v.now)
	for _, p := range slices.Concat(deliveries, status.OverdueReceipts(lanes, isOmitted)) {
		all = append(all, problemAlert(p, true))
	}
	return all, err
}

// overdueChannelAlerts replaces overdueAlerts in a dashboard without an Inspector, which has only counts by channel.
func (d *Dashboard) overdueChannelAlerts(v *request, queue func() (*queueView, error)) (all []alert, err error) {
	q, err := queue()
	if err != nil {
		return nil, err
	}
	for _, row := range q.Rows {
		if !status.MayBeOverdue(row.Backlog, d.policies(), v.now) {
			continue
		}
		count := formatDeliveryCount(row.Deliveries, string(row.Channel))
		oldest := formatRoundedDuration(v.now.Sub(row.OldestDue))
		text := fmt.Sprintf("%s %s overdue (oldest %s)", count, plural(row.Deliveries, "is", "are"), oldest)
		all = append(all, newAlert(blocking, text, "View", row.Path))
	}
	return all, nil
}
