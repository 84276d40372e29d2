package dashboard

import (
	"cmp"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// This file shows the problems of /statusz on the overview, so that it explains every alarm.

// statusProblems returns the problems of /statusz that concern the caller, except the degraded components.
func (d *Dashboard) statusProblems(v *request) ([]status.Problem, error) {
	problems, err := d.calls.AwaitProblems(v.Context())
	return slices.DeleteFunc(slices.Clone(problems), func(p status.Problem) bool { return !concerns(p, v.who) }), err
}

func concerns(p status.Problem, who *calls.Caller) bool {
	switch {
	case who.May(calls.ReadMetrics):
		return true
	case p.Tenant != "":
		return p.Tenant == who.Tenant
	case p.Subject.Type.Type != "":
		return false // the failures may be another tenant's, and loadFailures finds the caller's own
	}
	return who.Tenant == calls.DefaultTenant // the other problems are about the site's accounts
}

// accountPartlyDown is the state that the dashboard shows for an account whose partial outage /statusz reports. It is not
// AccountPartlyFailing, which means that the account's settings need a fix.
const accountPartlyDown alarm.AccountState = "many requests fail"

// markPartlyDown returns a copy of accounts in which none counts as working if a problem reports it as partly down.
func markPartlyDown(accounts []alarm.AccountView, problems []status.Problem) []alarm.AccountView {
	marked := slices.Clone(accounts)
	for i, a := range marked {
		isReported := func(p status.Problem) bool { return p.PartlyDown && p.Subject == accountSubject(a.Channel, a.Name) }
		if a.State == alarm.AccountWorking && slices.ContainsFunc(problems, isReported) {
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

// overdueAlerts reports the overdue deliveries and receipts that /statusz omits: those of tenants' own accounts.
func (d *Dashboard) overdueAlerts(v *request) (all []alert, err error) {
	if !v.who.May(calls.ReadMetrics) {
		return nil, nil
	}
	lanes, err := d.lanes.get(v.Context(), "", d.cfg.Inspector.Queue)
	isOmitted := func(a status.Account) bool { return !a.BelongsToSite }
	deliveries := status.Overdue(lanes, isOmitted, d.policies(), v.now)
	for _, p := range slices.Concat(deliveries, status.OverdueReceipts(lanes, isOmitted)) {
		all = append(all, problemAlert(p, true))
	}
	return all, err
}
