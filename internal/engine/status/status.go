// Package status decides whether an operator must be told that messages have stopped arriving. It serves /statusz and
// the dashboard's overview.
//
// An uptime monitor has a single state, so a problem that lasts hides the next one. The status therefore omits whatever
// can last while messages arrive, or has been reported elsewhere: unresolved deliveries, operators' pauses, working
// failovers, tenants' own accounts and rejected requests.
package status

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/failing"
	"github.com/notifier/notifier/internal/text/phrase"
)

// failureLifetime is how long after its last failed delivery a failing type is reported.
const failureLifetime = time.Hour

// Subject identifies what a problem is about, so that the dashboard can show it once. At most one field is set.
type Subject struct {
	// Account cannot send, Lane is overdue, and Type is failing.
	Account AccountID
	Lane    notifier.Lane
	Type    failing.Key
	PauseID string
}

// Problem is a reason to alert an operator.
type Problem struct {
	Subject Subject
	// Tenant is set if the problem is known to affect only that tenant.
	Tenant string
	// Summary is public. It may name a channel, but no tenant, type, account or count.
	Summary string
	// Detail replaces Summary for a caller that may read the metrics. It is optional.
	Detail string
	// Remedy is public and optional.
	Remedy string
	// AfterSend is true if the affected deliveries are in the state sent, so none of them waits.
	AfterSend bool
	// PartlyDown is true if the account sends, but many of its requests fail. The account's view does not show that.
	PartlyDown bool
}

// Line describes the problem, with details if detailed is true.
func (p Problem) Line(detailed bool) string {
	line := p.Summary
	if detailed {
		line = cmp.Or(p.Detail, line)
	}
	if p.Remedy != "" {
		line += "; " + p.Remedy
	}
	return line
}

// Lines returns one line for each distinct problem, with details if detailed is true.
func Lines(problems []Problem, detailed bool) (lines []string) {
	seen := map[string]bool{}
	for _, p := range problems {
		line := p.Line(detailed)
		if !seen[line] {
			seen[line] = true
			lines = append(lines, line)
		}
	}
	return lines
}

// OfComponents returns the problems among the degraded components of /readyz. It omits accounts, which ofQueue judges.
func OfComponents(components []string) (problems []Problem) {
	for _, name := range components {
		if d := degradations[name]; d.Blocking {
			problems = append(problems, Problem{Summary: d.Problem, Detail: fmt.Sprintf("%s (%s)", d.Problem, name)})
		}
	}
	return problems
}

// ofPauses returns the problems among the active pauses.
func ofPauses(pauses []notifier.Pause) (problems []Problem) {
	for _, p := range pauses {
		if p.Cause == notifier.PauseCap {
			problems = append(problems, Problem{
				Subject: Subject{PauseID: p.ID},
				Tenant:  p.Tenant,
				Summary: "A frequency cap has paused a message type",
				Detail:  fmt.Sprintf("A frequency cap has paused %s for tenant %s", p.Type, p.Tenant),
			})
		}
		if IsRenamePause(p) {
			problems = append(problems, Problem{
				Subject: Subject{PauseID: p.ID},
				Summary: "A new message type is paused because it may be a renamed one",
				Detail:  fmt.Sprintf("%s is paused because it may be a renamed type", p.Type),
				Remedy:  "if it is, set renamed_from in its policy; then resume it",
			})
		}
	}
	return problems
}

// ofFailures returns the problems among the failing types.
func ofFailures(failures []failing.Failure, now time.Time) (problems []Problem) {
	isOld := func(f failing.Failure) bool { return now.Sub(f.Last) > failureLifetime }
	for _, f := range slices.DeleteFunc(slices.Clone(failures), isOld) {
		problems = append(problems, Problem{
			Subject: Subject{Type: f.Key},
			Summary: fmt.Sprintf("A message type is failing on %s", f.Channel),
			Detail:  fmt.Sprintf("%s is failing on %s: %s, usually with the reason %s", f.Type, f.Channel, describeCounts(f.Run), f.Reason),
		})
	}
	return problems
}

func describeCounts(r failing.Run) string {
	failed := phrase.Count(int(r.Ended()), "failure")
	delayed := phrase.Count(int(r.Delayed), "delayed delivery")
	switch {
	case r.Delayed == 0:
		return failed
	case r.Ended() == 0:
		return delayed
	}
	return failed + " and " + delayed
}
