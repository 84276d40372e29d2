package dashboard

import (
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// This file shows the problems of the status check on the overview, so that it explains every alarm of /statusz.

// addProblems gives each problem that holds up deliveries one red alert. An existing alert about its subject has more
// detail, so it is kept. No such alert describes a problem after the send.
func addProblems(alerts []alert, problems []status.Problem, who *calls.Caller) []alert {
	summarized := map[summary]bool{}
	for _, p := range problems {
		if p.Kind == status.CheckFailed {
			alerts = append(alerts, failedCheckAlert(p.Summary))
		}
		if p.Level == status.Warning || p.IsNodeWide() || p.Kind == status.AccountMissing {
			continue // listDegradations and accountAlerts report it
		}
		i := slices.IndexFunc(alerts, func(a alert) bool { return a.subject == p.Subject })
		if i >= 0 && !p.Kind.AfterSend {
			alerts[i].severity = severityOfProblem(p)
			if p.Remedy != "" {
				alerts[i].Text = strings.TrimSuffix(alerts[i].Text, ".") + ". " + formatSentence(p.Remedy)
			}
			continue
		}
		s := summary{p.Kind, p.Subject.Channel(), p.Remedy}
		if p.Detail != "" || !summarized[s] {
			alerts = append(alerts, problemAlert(p, who))
		}
		summarized[s] = true
	}
	return alerts
}

// summary is all that distinguishes two problems without their details.
type summary struct {
	kind    *status.Kind
	channel notifier.Channel
	remedy  string
}

func problemAlert(p status.Problem, who *calls.Caller) alert {
	state := notifier.StatePending
	if p.Kind.AfterSend {
		state = notifier.StateSent
	}
	affected := link(searchPath, "channel", string(p.Subject.Channel()), "state", string(state), "reason", string(p.Subject.Reason), "within", "7d")
	a := newAlert(severityOfProblem(p), p.Line(), "View "+string(state), affected)
	if p.Tenant != "" && p.Tenant != who.Tenant {
		return a.withoutLink("Its deliveries are visible only to an API key of that tenant")
	}
	return a
}

func severityOfProblem(p status.Problem) severity {
	if p.Subject.Account != (account.Key{}) {
		return outage
	}
	return blocking
}
