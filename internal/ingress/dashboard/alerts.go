package dashboard

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/engine/failing"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/waiting"
)

// severity orders alerts, most harmful first.
type severity int

const (
	outage     severity = iota // a provider account or this whole node has stopped
	blocking                   // some deliveries are not being sent
	delaying                   // some deliveries wait for a provider
	unresolved                 // deliveries may have been lost
	advisory
	routine  // an operator should know, but may have nothing to do, as with dead addresses
	intended // the configuration withholds deliveries on purpose
)

// alert is a current problem, with a link to the page that deals with it.
type alert struct {
	severity           severity
	Text, Action, Path string
	// subject is set if /statusz can report the same problem.
	subject status.Subject
	// pinned is true if the overview never collapses the alert, whatever its severity.
	pinned bool
	// Effects are the alerts that an account's problem explains. The overview collapses them below it.
	Effects []alert
	// victim names what an alert is about, such as a type. The summary of an account's Effects lists it.
	victim string
	// waiting is set if the alert counts a type's deliveries that wait for an account.
	waiting int64
	// failure is set if the alert is about a failing type.
	failure *failing.Failure
	// isExpiry is true if the alert counts expired deliveries that "Needs attention" omits.
	isExpiry bool
}

func newAlert(s severity, text, action, path string) alert {
	return alert{severity: s, Text: text, Action: action, Path: path}
}

func (a alert) pin() alert {
	a.pinned = true
	return a
}

func (a alert) about(subject status.Subject) alert {
	a.subject = subject
	return a
}

// withoutLink replaces a link that the caller cannot use with a sentence that names who can.
func (a alert) withoutLink(sentence string) alert {
	a.Text += ". " + sentence
	a.Action = ""
	a.Path = ""
	return a
}

// Tone returns the alert's CSS class.
func (a alert) Tone() string {
	if a.severity <= blocking {
		return "bad"
	}
	if a.severity >= routine {
		return "quiet"
	}
	return "doubt"
}

// healthAlert reports a problem of the node itself. It is pinned, so that a few broken accounts cannot hide it.
func healthAlert(blocks bool, text string) alert {
	a := newAlert(advisory, text, "View details", pausesPath).pin()
	if blocks {
		a.severity = blocking
	}
	return a
}

// failedCheckAlert reports a check that failed, and may therefore have missed a pause or a loss.
func failedCheckAlert(text string) alert { return healthAlert(false, text) }

// collectAlerts returns the current problems, most harmful first. A failed query is a problem too,
// so an empty result means that every check has finished.
func (d *Dashboard) collectAlerts(
	v *request, problems []status.Problem, accounts []accountStatus, queue func() (*queueView, error), groups func() (admin.UnresolvedGroups, error),
) []alert {
	failures := async(func() ([]failing.Failure, error) { return d.findFailures(v) })
	loadDay := async(func() (*lastDayExpiries, error) { return d.loadLastDayExpiries(v) })
	countSlow := async(func() ([]waiting.Slow, error) { return d.countSlowAttempts(v) })
	loadQueues := async(func() (accountQueues, error) { return d.loadAccountQueues(v, accounts, problems), nil })
	all := d.pauseAlerts(v)
	for _, p := range d.listDegradations(v, problems) {
		all = append(all, degradationAlert(p))
	}
	queues, queuesErr := loadQueues()
	all = append(all, accountAlerts(accounts, queues, v.now)...)
	rejections := d.rejectionAlerts(v)
	failingTypes, failuresErr := failures()
	day, dayErr := loadDay()
	if d.sectionError(v, cmp.Or(failuresErr, dayErr)) != "" {
		all = append(all, failedCheckAlert("Recent failures could not be counted"))
	}
	found, groupsErr := groups()
	expiries := d.expiryAlerts(day)
	all = append(all, failingTypeAlerts(v, failingTypes, problems, otherCounts{queues, found.Groups, expiries})...)
	all = addProblems(all, problems, v.who)
	all = nestFailingTypes(all, accounts, d.policy)
	nestWaitingTypes(all, queues)
	slow, slowErr := countSlow()
	all = slices.Concat(all, rejections, slowAttemptAlerts(v, slow, queues), expiries)
	_, queueErr := queue()
	if errors.Is(queueErr, errStillRunning) { // the queue's panel reports it
		queueErr = nil
	}
	if d.sectionError(v, cmp.Or(queueErr, queuesErr, slowErr)) != "" {
		all = append(all, failedCheckAlert("The queue could not be read"))
	}
	if errors.Is(groupsErr, errStillRunning) {
		all = append(all, newAlert(routine, stillCounting, "Review", attentionPath).pin())
	} else if d.sectionError(v, groupsErr) != "" {
		all = append(all, newAlert(advisory, "Unresolved deliveries could not be counted", "Search", link(searchPath, "state", "unknown")).pin())
	}
	all = append(all, d.unresolvedAlerts(found.Groups, v.now)...)
	all = append(all, d.stoppedSearchAlerts(v, found)...)
	slices.SortStableFunc(all, func(a, b alert) int { return cmp.Compare(a.severity, b.severity) })
	return all
}

func (d *Dashboard) pauseAlerts(v *request) (all []alert) {
	if !v.who.May(calls.ManagePauses) {
		return nil
	}
	pauses, err := d.calls.Pauses(v.Context(), v.who, false)
	if d.sectionError(v, err) != "" {
		return []alert{failedCheckAlert("Pauses could not be read")}
	}
	for _, p := range pauses {
		switch p.Cause {
		case notifier.PauseRewound: // listDegradations reports it
		case notifier.PauseCap:
			all = append(all, capPauseAlert(v, p))
		case notifier.PauseOperator:
			all = append(all, operatorPauseAlert(v, p))
		default: // a cause that the next release has added
			all = append(all, operatorPauseAlert(v, p))
		}
	}
	return all
}

func capPauseAlert(v *request, p notifier.Pause) alert {
	text := fmt.Sprintf("%s is paused for tenant %s: %s", p.Type, p.Tenant, p.Why)
	a := newAlert(blocking, text, "Cancel or release", link(pausesPath, "id", p.ID)).about(status.Subject{PauseID: p.ID})
	if blocker := resumeBlocker(v.who, p); blocker != "" {
		return a.withoutLink(blocker)
	}
	if p.Tenant != v.who.Tenant {
		a.Text += ". Cancelling its deliveries requires an API key of that tenant"
		a.Action = "Review and release"
	}
	return a
}

// operatorPauseAlert is only advisory, so that a pause of several weeks does not take the headline from a lost message.
func operatorPauseAlert(v *request, p notifier.Pause) alert {
	text := fmt.Sprintf("Paused by %s %s ago: %s", cmp.Or(p.By, string(p.Cause)), formatRoundedDuration(v.now.Sub(p.Since)), pauseScope(p))
	return newAlert(advisory, text, "View pause", pausesPath).about(status.Subject{PauseID: p.ID}).pin()
}

func degradationAlert(p degradation) alert {
	a := healthAlert(p.Blocks(), p.Title())
	switch p.Kind {
	case status.Paused: // the caller may not list the pauses
		return a.withoutLink(pausesNeedOperator)
	case status.AccountMissing:
		return a.about(p.Subject)
	case status.NotReady:
		a.severity = outage
	}
	return a
}
