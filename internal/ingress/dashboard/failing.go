package dashboard

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/failing"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// failingTypeAlerts returns one alert for each of the tenant's own failing types that the caller may see, and for each
// other type that is failing over all tenants.
func failingTypeAlerts(v *request, own []failing.Failure, problems []status.Problem, others otherCounts) (all []alert) {
	var shown []failing.Key
	for _, f := range own {
		if v.who.RequireType(f.Type) == nil {
			shown = append(shown, f.Key)
			all = append(all, failureAlert(f, describeFailure(others.omitFrom(f), "", v.now), "View deliveries", failurePath(f)))
		}
	}
	for _, p := range problems {
		if p.Kind == status.TypeFailing && !slices.Contains(shown, p.Subject.Type) {
			text := describeFailure(*p.Failure, " across all tenants", v.now) + ". The server log names the tenants."
			all = append(all, failureAlert(*p.Failure, text, "View policies", policiesPath))
		}
	}
	return all
}

// otherCounts holds the other counts that the overview shows beside a failing type.
type otherCounts struct {
	queues     accountQueues
	unresolved []ledger.UnresolvedGroup
	expiries   []alert
}

// omitFrom returns f without the deliveries that another alert counts. The two numbers would differ, because a failure's
// counts lag behind the ledger, and omit the failures that are routine.
func (o otherCounts) omitFrom(f failing.Failure) failing.Failure {
	isSameFailure := func(g ledger.UnresolvedGroup) bool {
		return g.Type == f.Type && g.Channel == f.Channel && g.Reason == f.Reason && g.Hour.Add(time.Hour).After(f.First)
	}
	hasExpiryAlert := slices.ContainsFunc(o.expiries, func(a alert) bool { return a.victim == f.Type })
	ended := f.Ended()
	if slices.ContainsFunc(o.unresolved, isSameFailure) || f.Reason == notifier.ReasonTooLate && hasExpiryAlert {
		ended = 0
	}
	if o.queues.countsType(f.Channel, f.Type) {
		f.Delayed = 0
		f.Untried = false // the waiting deliveries are retried
	}
	f.Failed = ended + f.Delayed
	return f
}

func failureAlert(f failing.Failure, text, action, path string) alert {
	a := newAlert(blocking, text, action, path).about(status.Subject{Type: f.Key})
	a.victim = f.Type
	a.failure = &f
	return a
}

// findFailures returns the failing types of the caller's tenant.
func (d *Dashboard) findFailures(v *request) ([]failing.Failure, error) {
	return d.failures.get(v.Context(), v.who.Tenant, func(ctx context.Context) ([]failing.Failure, error) {
		return d.finder.Find(ctx, d.cfg.Engine, v.who.Tenant, d.policies(), v.now)
	})
}

func describeFailure(f failing.Failure, scope string, now time.Time) string {
	last := "just now"
	age := now.Sub(f.Last)
	isRecent := age < 2*time.Minute // the counts are by the minute
	if !isRecent {
		last = formatRoundedDuration(age) + " ago"
	}
	isIdle := f.Untried && !isRecent
	verb := "is"
	if isIdle {
		verb = "was"
	}
	text := fmt.Sprintf("%s %s failing on %s%s", f.Type, verb, f.Channel, scope)
	if f.Failed > 0 {
		text += fmt.Sprintf(": %s, the latest %s", describeFailureCounts(f.Run, f.Reason), last)
	} else {
		text += ", most recently " + last
	}
	if cause := describeFailureCause(f); cause != "" {
		text += ". Usual reason: " + cause
	}
	if isIdle {
		text += ". Nothing has been tried since"
	}
	if f.Untried || !isRecent {
		text += ". If the problem is fixed, send a few messages of this type to clear this alert"
	}
	return text
}

// unknownReasons are the reasons of deliveries that end as unknown.
var unknownReasons = []notifier.Reason{notifier.ReasonReplyLost, notifier.ReasonWorkerLost, notifier.ReasonTimeOut,
	notifier.ReasonProviderError, notifier.ReasonUnknownsUsed}

func describeFailureCounts(r failing.Run, usualReason notifier.Reason) string {
	failed := formatDeliveryCount(r.Ended(), "") + " failed"
	if slices.Contains(unknownReasons, usualReason) { // the overview's figure "Failed" excludes unknown outcomes
		failed += " or may be lost"
	}
	switch {
	case r.Delayed == 0:
		return failed
	case r.Ended() == 0:
		return formatDeliveryCount(r.Delayed, "") + " had to wait"
	}
	return failed + " and " + formatCount(r.Delayed) + " had to wait"
}

func describeFailureCause(f failing.Failure) string {
	switch f.Reason {
	case notifier.ReasonBadCredentials: // the rest of the account works
		if f.Channel == notifier.ChannelExpo {
			return "Expo refuses the access token, or Apple or Google refuses the Expo project's key. Redrive the rejected ones after the repair"
		}
		return "their sender, destination or key is refused. They are retried until they expire"
	case notifier.ReasonBreaker:
		return "their URL keeps failing. They are sent when it works again"
	case notifier.ReasonBackoff:
		return "their attempts keep failing. They are still retried"
	case notifier.ReasonCapped:
		return "an attempt failed, and a frequency cap dropped its retry"
	default:
		return explainOn(f.Channel, f.Reason).meaning
	}
}

// failurePath returns the list of a failure's deliveries.
func failurePath(f failing.Failure) string {
	states := failedStates + "," + string(notifier.StateUnknown)
	if f.Capped {
		states += "," + string(notifier.StateSuppressed)
	}
	if f.Delayed > 0 { // a filter by the end time would exclude them
		states += "," + string(notifier.StatePending)
		return link(searchPath, "type", f.Type, "channel", string(f.Channel), "state", states, "within", anyTime)
	}
	// A receipt is counted when it arrives, which is after its delivery has ended.
	since := f.First.Add(-failing.MaxReceiptDelay)
	return link(searchPath, "type", f.Type, "channel", string(f.Channel), "state", states,
		"ended_since", since.UTC().Format(time.RFC3339), "within", anyTime)
}
