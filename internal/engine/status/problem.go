// Package status describes what is wrong with a node, as one list of problems. /readyz, /statusz, the log, the gauges
// and the dashboard only filter and print that list.
//
// The list has three sources, which the server joins in health.Problems: the engine's components and accounts, the
// server's own components, and the periodic check of the ledger by a [Monitor]. Reading it causes no query.
package status

import (
	"cmp"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/failing"
)

// Level is the severity of a problem.
type Level int

const (
	// Warning is the level of a problem that does not by itself show that deliveries are held up.
	Warning Level = iota
	// Blocking is the level of a problem that stops some deliveries, but is not worth a page.
	Blocking
	// Critical is the level of the problems that /statusz reports: messages have stopped arriving, or soon will.
	//
	// An uptime monitor has a single state, so a problem that lasts hides the next one. Whatever can last while messages
	// arrive, or has been reported elsewhere, is therefore not critical: unresolved deliveries, operators' pauses, working
	// failovers, tenants' own accounts and rejected requests.
	Critical
)

// Subject identifies what a problem is about. At most one field is set, and none for a problem of the whole node.
type Subject struct {
	Account account.Key
	Lane    notifier.Lane
	Type    failing.Key
	PauseID string
	// Reason is that of the waiting deliveries.
	Reason notifier.Reason
}

// Channel returns the subject's channel, or "".
func (s Subject) Channel() notifier.Channel {
	return cmp.Or(s.Account.Channel, s.Lane.Channel, s.Type.Channel)
}

// Problem is something that an operator should know.
type Problem struct {
	Kind    *Kind
	Subject Subject
	// Since is when the problem began, or zero if that is unknown.
	Since time.Time
	Level Level
	// Summary and Remedy are public. They may name a channel, but no tenant, type, account or count. Detail replaces
	// Summary for a caller that may read the metrics.
	Summary, Detail, Remedy string

	// Tenant is set if the problem is known to affect only that tenant.
	Tenant string
	// Faults describes each unsafe setting or failing operation of a component. It is public.
	Faults []string
	// LastResponse is the provider's response to the last failed request of an account.
	LastResponse string
	// Failure is set for TypeFailing, and Err for NotReady.
	Failure *failing.Failure
	Err     error
}

// New returns a problem with the level and wording of its kind.
func New(kind *Kind, subject Subject) Problem {
	return Problem{
		Kind: kind, Subject: subject, Level: kind.Level, Remedy: kind.Remedy,
		Summary: strings.ReplaceAll(kind.Summary, "{channel}", string(subject.Channel())),
		Detail:  strings.ReplaceAll(kind.detail, "{account}", subject.Account.String()),
	}
}

// IsNodeWide reports whether the problem is about the whole node.
func (p Problem) IsNodeWide() bool { return p.Subject == Subject{} }

// Line describes a critical problem. It omits the remedy of a node-wide one, which can take several sentences.
func (p Problem) Line() string {
	line := cmp.Or(p.Detail, p.Summary)
	if p.Remedy != "" && !p.IsNodeWide() {
		line += "; " + p.Remedy
	}
	return line
}

// Alarms returns the problems that /statusz reports.
func Alarms(problems []Problem) []Problem {
	return selectIfReady(problems, func(p Problem) bool { return p.Level == Critical })
}

// Degradations returns the problems that /readyz reports.
func Degradations(problems []Problem) []Problem {
	return selectIfReady(problems, func(p Problem) bool { return p.Component() != "" })
}

// selectIfReady returns the selected problems or, if the node is not ready, only that problem.
func selectIfReady(problems []Problem, isSelected func(Problem) bool) (selected []Problem) {
	for _, p := range problems {
		if p.Kind == NotReady {
			return []Problem{p}
		}
		if isSelected(p) {
			selected = append(selected, p)
		}
	}
	return selected
}

// Lines returns the distinct lines of critical problems.
func Lines(problems []Problem) (lines []string) {
	printed := map[string]bool{}
	for _, p := range problems {
		if line := p.Line(); !printed[line] {
			printed[line] = true
			lines = append(lines, line)
		}
	}
	return lines
}

// identity is the same for a problem in successive lists.
type identity struct {
	kind    *Kind
	subject Subject
}

// Index finds problems by their kind and subject.
type Index map[identity]*Problem

// NewIndex returns an Index of problems.
func NewIndex(problems []Problem) Index {
	index := make(Index, len(problems))
	for i, p := range problems {
		index[identity{p.Kind, p.Subject}] = &problems[i]
	}
	return index
}

// Find returns a problem, or nil.
func (x Index) Find(kind *Kind, subject Subject) *Problem { return x[identity{kind, subject}] }

// Has reports whether there is such a problem.
func (x Index) Has(kind *Kind, subject Subject) bool { return x.Find(kind, subject) != nil }
