package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/failing"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/text/phrase"
)

// failureLifetime is how long after its last failed delivery a failing type is critical.
const failureLifetime = time.Hour

// ofFailures returns a problem for each failing type.
func ofFailures(failures []failing.Failure, now time.Time) (problems []Problem) {
	for _, f := range failures {
		p := New(TypeFailing, Subject{Type: f.Key})
		p.Since, p.Failure = f.First, &f
		p.Detail = fmt.Sprintf("%s is failing on %s: %s, usually with the reason %s", f.Type, f.Channel, describeCounts(f.Run), f.Reason)
		if now.Sub(f.Last) > failureLifetime {
			p.Level = Blocking
		}
		problems = append(problems, p)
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

// ofPauses returns a problem for each active pause that no operator has asked for.
func ofPauses(pauses []notifier.Pause) (problems []Problem) {
	for _, pause := range pauses {
		if pause.Cause != notifier.PauseCap {
			continue
		}
		p := New(PausedByCap, Subject{PauseID: pause.ID})
		p.Since = pause.Since
		p.Tenant = pause.Tenant
		p.Detail = fmt.Sprintf("A frequency cap has paused %s for tenant %s", pause.Type, pause.Tenant)
		problems = append(problems, p)
	}
	return problems
}

// ofRenames returns a problem if deliveries wait for an operator to state whether their type was renamed.
func ofRenames(f facts) []Problem {
	isWaiting := func(b ledger.Backlog) bool { return b.Reason == notifier.ReasonPossibleRename && b.Count > 0 }
	if len(f.possibleRenames) == 0 || !slices.ContainsFunc(f.backlog, isWaiting) {
		return nil
	}
	var renames []string
	for _, typ := range slices.Sorted(maps.Keys(f.possibleRenames)) {
		renames = append(renames, typ+" may replace "+strings.Join(f.possibleRenames[typ], " or "))
	}
	p := New(PossibleRename, Subject{Reason: notifier.ReasonPossibleRename})
	p.Detail = p.Summary + ": " + strings.Join(renames, ", ")
	return []Problem{p}
}
