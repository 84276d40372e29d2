package dashboard

import (
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/text/phrase"
)

type degradation struct {
	status.Degradation
	// subject is set for an account that is not configured.
	subject status.Subject
	// isPause is true for the pauses that the caller may not list.
	isPause bool
	// stopsNode is true if the node accepts no notifications.
	stopsNode bool
}

func explainComponent(component string) degradation {
	explained := degradation{Degradation: status.Explain(component), isPause: component == "paused"}
	if id, ok := strings.CutPrefix(component, "account:"); ok {
		channel, name, _ := strings.Cut(id, ".")
		explained.subject = accountSubject(notifier.Channel(channel), name)
	}
	return explained
}

// listDegradations returns this node's problems. It omits account and pause problems if the caller may see those in
// detail, or if they affect only others.
func (d *Dashboard) listDegradations(v *request) (problems []degradation) {
	components, err := d.calls.Ready(v.Context())
	if err != nil {
		cause := strings.TrimSuffix(d.reportError(v.Request, err).Message, ".")
		problems = append(problems, degradation{Degradation: status.NotReady(cause), stopsNode: true})
	}
	for _, component := range d.calls.RedactReadiness(v.who, components) {
		isComponent := func(a alarm.AccountView) bool { return component == "account:"+accountID(a) }
		if strings.HasSuffix(component, ".*") || slices.ContainsFunc(d.cfg.Engine.AccountViews(), isComponent) {
			continue
		}
		if component == "paused" && (v.who.May(calls.ManagePauses) || d.pausesAffectOnlyOthers(v)) {
			continue
		}
		problems = append(problems, explainComponent(component))
	}
	return problems
}

// pausesAffectOnlyOthers reports whether every active pause is known to leave the caller's deliveries alone. It reports
// false for a caller who may read the metrics, which cover all tenants.
func (d *Dashboard) pausesAffectOnlyOthers(v *request) bool {
	if v.who.May(calls.ReadMetrics) {
		return false
	}
	pauses, err := d.calls.Backend.Pauses(v.Context())
	if d.sectionError(v, err) != "" {
		return false
	}
	return len(pauses) > 0 && !slices.ContainsFunc(pauses, func(p notifier.Pause) bool { return d.affectsCaller(v, p) })
}

// affectsCaller reports whether p can stop a delivery that the caller may read.
func (d *Dashboard) affectsCaller(v *request, p notifier.Pause) bool {
	if p.Tenant != "" && p.Tenant != v.who.Tenant {
		return false
	}
	if p.Type != "" && v.who.RequireType(p.Type) != nil {
		return false
	}
	if p.Account == "" {
		return true
	}
	isPaused := func(a alarm.AccountView) bool {
		return a.Name == p.Account && (p.Channel == "" || a.Channel == p.Channel)
	}
	belongsToOthers := slices.ContainsFunc(d.cfg.Engine.AccountViews(), isPaused) && !slices.ContainsFunc(d.visibleAccounts(v), isPaused)
	return !belongsToOthers
}

// visibleAccounts omits the accounts of other tenants and the text of providers' responses, unless the caller may read
// the metrics, which cover all tenants.
func (d *Dashboard) visibleAccounts(v *request) []alarm.AccountView {
	if v.who.May(calls.ReadMetrics) {
		return d.cfg.Engine.AccountViews()
	}
	accounts := slices.Clone(d.cfg.Engine.AccountViews())
	for i := range accounts {
		accounts[i].LastResponse = phrase.WithoutText(accounts[i].Channel, accounts[i].LastResponse)
	}
	access := d.cfg.Inspector.Rules().Access
	return slices.DeleteFunc(accounts, func(a alarm.AccountView) bool { return !access[a.Channel].Allows(v.who.Tenant, a.Name) })
}
