package dashboard

import (
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// awaitProblems returns the node's problems that concern the caller.
func (d *Dashboard) awaitProblems(v *request) []status.Problem {
	return selectConcerning(d.calls.AwaitProblems(v.Context(), v.who), v.who)
}

func selectConcerning(problems []status.Problem, who *calls.Caller) []status.Problem {
	return slices.DeleteFunc(problems, func(p status.Problem) bool { return !concerns(p, who) })
}

func concerns(p status.Problem, who *calls.Caller) bool {
	switch {
	case who.May(calls.ReadMetrics), p.IsNodeWide():
		return true
	case p.Level == status.Warning, p.Kind == status.AccountMissing: // the state of an account
		return p.Subject.Account.Name != calls.HiddenAccount
	case p.Level != status.Critical, p.Kind == status.TypeFailing:
		return false // it may be another tenant's, and findFailures finds the caller's own failing types
	case p.Tenant != "":
		return p.Tenant == who.Tenant
	}
	return who.Tenant == calls.DefaultTenant // the other problems are about the site's accounts
}

// degradation is a problem that /readyz reports.
type degradation struct{ status.Problem }

// Title describes the problem.
func (p degradation) Title() string {
	if p.IsNodeWide() {
		return strings.TrimSuffix(p.Summary, ".")
	}
	return p.Subject.Account.String() + ": " + p.Summary
}

// Blocks reports whether the problem stops deliveries, or soon will.
func (p degradation) Blocks() bool { return p.Level >= status.Blocking }

// listDegradations omits the problems of accounts and pauses if the caller may see those in detail, and a pause that
// affects only others.
func (d *Dashboard) listDegradations(v *request, problems []status.Problem) (listed []degradation) {
	for _, p := range status.Degradations(problems) {
		if p.Kind == status.AccountDegraded {
			continue
		}
		if p.Kind == status.Paused && (v.who.May(calls.ManagePauses) || d.pausesAffectOnlyOthers(v)) {
			continue
		}
		if p.Err != nil {
			d.reportError(v.Request, p.Err)
		}
		listed = append(listed, degradation{p})
	}
	return listed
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
