package ledger

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestCourse_Lapse(t *testing.T) {
	t.Parallel()
	const claimFirst, sendFirst = notifier.OrderClaimFirst, notifier.OrderSendFirst
	worker, lapsed := notifier.ReasonWorkerLost, notifier.ReasonLeaseLapsed
	unknown, unsent := notifier.OutcomeUnknown, notifier.OutcomeNotSent
	for name, c := range map[string]struct {
		course    Course
		permitted bool
		terms     notifier.Terms
		want      Lapse
		after     Course
	}{
		"a permit": {Course{Order: claimFirst, Tries: 1}, true, notifier.Terms{},
			Lapse{notifier.Attempt{Outcome: unknown, Reason: worker}, true, notifier.StateUnknown, worker}, Course{Order: claimFirst, Tries: 1, Maybe: 1}},
		"claim first without a permit": {Course{Order: claimFirst}, false, notifier.Terms{Unknown: notifier.UnknownStop},
			Lapse{notifier.Attempt{Outcome: unsent, Reason: lapsed}, false, notifier.StatePending, notifier.ReasonDue}, Course{Order: claimFirst, Tries: 1}},
		"send first": {Course{Order: sendFirst, Maybe: 1}, false, notifier.Terms{},
			Lapse{notifier.Attempt{Outcome: unknown, Reason: lapsed}, true, notifier.StatePending, notifier.ReasonDue}, Course{Order: sendFirst, Tries: 1, Maybe: 2}},
		"send first with unknown: stop": {Course{Order: sendFirst}, false, notifier.Terms{Unknown: notifier.UnknownStop},
			Lapse{notifier.Attempt{Outcome: unknown, Reason: lapsed}, true, notifier.StateUnknown, worker}, Course{Order: sendFirst, Tries: 1, Maybe: 1}},
		"the last attempt": {Course{Order: claimFirst, Tries: 2}, false, notifier.Terms{Retry: notifier.Retry{MaxAttempts: 3}},
			Lapse{notifier.Attempt{Outcome: unsent, Reason: lapsed}, false, notifier.StateDead, notifier.ReasonAttemptsUsed}, Course{Order: claimFirst, Tries: 3}},
		"max_unknown reached": {Course{Order: sendFirst, Maybe: 1}, false, notifier.Terms{Retry: notifier.Retry{MaxAttempts: 1, MaxUnknown: 2}},
			Lapse{notifier.Attempt{Outcome: unknown, Reason: lapsed}, true, notifier.StateUnknown, notifier.ReasonUnknownsUsed}, Course{Order: sendFirst, Tries: 1, Maybe: 2}},
		"cancelled meanwhile": {Course{Order: sendFirst, Cancel: notifier.ReasonOperator}, false, notifier.Terms{Unknown: notifier.UnknownStop},
			Lapse{notifier.Attempt{Outcome: unknown, Reason: lapsed}, true, notifier.StateCancelled, notifier.ReasonOperator},
			Course{Order: sendFirst, Tries: 1, Maybe: 1, Cancel: notifier.ReasonOperator}},
	} {
		if got := c.course.Lapse(c.permitted, &c.terms); got != c.want || c.course != c.after {
			t.Errorf("%s: got %+v and %+v, want %+v and %+v", name, got, c.course, c.want, c.after)
		}
	}
}

// A dead delivery invites a redrive, so only a policy that accepts duplicates may end an unknown attempt that way.
func TestCourse_LapseInLastAttempt(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		terms notifier.Terms
		want  notifier.State
	}{
		{notifier.Terms{Unknown: notifier.UnknownStop}, notifier.StateUnknown},
		{notifier.Terms{Unknown: notifier.UnknownResendKeyed}, notifier.StateUnknown},
		{notifier.Terms{Unknown: notifier.UnknownResendKeyed, KeyWindow: time.Hour}, notifier.StateUnknown},
		{notifier.Terms{Unknown: notifier.UnknownResend}, notifier.StateDead},
	} {
		c.terms.Retry.MaxAttempts = 1
		course := Course{Order: notifier.OrderSendFirst}
		if got := course.Lapse(false, &c.terms); got.State != c.want {
			t.Errorf("unknown: %s with key window %v: got %s, want %s", c.terms.Unknown, c.terms.KeyWindow, got.State, c.want)
		}
	}
}

func TestCourse_Return(t *testing.T) {
	t.Parallel()
	retry := notifier.Retry{MaxAttempts: 2}
	for name, c := range map[string]struct {
		course Course
		back   notifier.Return
		state  notifier.State
		reason notifier.Reason
		after  Course
	}{
		"nothing happened":    {Course{}, notifier.Return{}, notifier.StatePending, notifier.ReasonDue, Course{}},
		"wait reason is kept": {Course{}, notifier.Return{Reason: notifier.ReasonBreaker, Fail: true}, notifier.StatePending, notifier.ReasonBreaker, Course{Fails: 1}},
		"the attempts are used up": {Course{Tries: 1}, notifier.Return{Reason: notifier.ReasonBackoff, Try: true, Maybe: true},
			notifier.StateDead, notifier.ReasonAttemptsUsed, Course{Tries: 2, Maybe: 1}},
		"cancelled meanwhile": {Course{Cancel: notifier.ReasonCaller}, notifier.Return{Reason: notifier.ReasonBackoff},
			notifier.StateCancelled, notifier.ReasonCaller, Course{Cancel: notifier.ReasonCaller}},
	} {
		if state, reason := c.course.Return(&c.back, retry); state != c.state || reason != c.reason || c.course != c.after {
			t.Errorf("%s: got %q, %q and %+v; want %q, %q and %+v", name, state, reason, c.course, c.state, c.reason, c.after)
		}
	}
}
