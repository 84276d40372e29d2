package tally

import (
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/waitreason"
)

const outcomesSuffix = " (outcomes)"

// Outcomes returns the name under which the counts for package failing are stored. Each delivery is counted for its
// tenant and again for AllTenants, so that one query covers the installation.
func Outcomes(tenant string) string { return tenant + outcomesSuffix }

// AllTenants is the argument of Outcomes that selects the sum over all tenants.
const AllTenants = ""

// The states of outcomes, which failing.Counts explains. Their values are stored and must not change.
const (
	OK          notifier.State = "ok"
	Failed      notifier.State = "failed"
	Routine     notifier.State = "routine"
	Late        notifier.State = "late"
	LateRoutine notifier.State = "late_routine"
)

// IsWait reports whether the failures that are stored with a reason were counted while their deliveries still waited.
func IsWait(r notifier.Reason) bool { return waitreason.Tallied.Has(r) }

// IsDerived reports whether name is a result of Tenant or Outcomes, rather than the name of a tenant.
func IsDerived(name string) bool {
	return strings.HasSuffix(name, supplementarySuffix) || strings.HasSuffix(name, outcomesSuffix)
}
