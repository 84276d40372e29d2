package ledger

import (
	"encoding/json"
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
			Lapse{Attempt{Outcome: unknown, Reason: worker}, true, notifier.StateUnknown, worker, 0}, Course{Order: claimFirst, Tries: 1, Maybe: 1}},
		"claim first without a permit": {Course{Order: claimFirst}, false, notifier.Terms{Unknown: notifier.UnknownStop},
			Lapse{Attempt{Outcome: unsent, Reason: lapsed}, false, notifier.StatePending, notifier.ReasonDue, 0}, Course{Order: claimFirst, Tries: 1}},
		"send first": {Course{Order: sendFirst, Maybe: 1}, false, notifier.Terms{},
			Lapse{Attempt{Outcome: unknown, Reason: lapsed}, true, notifier.StatePending, notifier.ReasonDue, 0}, Course{Order: sendFirst, Tries: 1, Maybe: 2}},
		"send first with unknown: stop": {Course{Order: sendFirst}, false, notifier.Terms{Unknown: notifier.UnknownStop},
			Lapse{Attempt{Outcome: unknown, Reason: lapsed}, true, notifier.StateUnknown, worker, 0}, Course{Order: sendFirst, Tries: 1, Maybe: 1}},
		"the last attempt": {Course{Order: claimFirst, Tries: 2}, false, notifier.Terms{Retry: notifier.Retry{MaxAttempts: 3}},
			Lapse{Attempt{Outcome: unsent, Reason: lapsed}, false, notifier.StateDead, notifier.ReasonAttemptsUsed, 0}, Course{Order: claimFirst, Tries: 3}},
		"max_unknown reached": {Course{Order: sendFirst, Maybe: 1}, false, notifier.Terms{Retry: notifier.Retry{MaxAttempts: 1, MaxUnknown: 2}},
			Lapse{Attempt{Outcome: unknown, Reason: lapsed}, true, notifier.StateUnknown, notifier.ReasonUnknownsUsed, 0}, Course{Order: sendFirst, Tries: 1, Maybe: 2}},
		"cancelled meanwhile": {Course{Order: sendFirst, Cancel: notifier.ReasonOperator}, false, notifier.Terms{Unknown: notifier.UnknownStop},
			Lapse{Attempt{Outcome: unknown, Reason: lapsed}, true, notifier.StateCancelled, notifier.ReasonOperator, 0},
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
		back   Return
		state  notifier.State
		reason notifier.Reason
		after  Course
	}{
		"nothing happened":    {Course{}, Return{}, notifier.StatePending, notifier.ReasonDue, Course{}},
		"wait reason is kept": {Course{}, Return{Reason: notifier.ReasonBreaker, Fail: true}, notifier.StatePending, notifier.ReasonBreaker, Course{Fails: 1}},
		"the attempts are used up": {Course{Tries: 1}, Return{Reason: notifier.ReasonBackoff, Try: true, Maybe: true},
			notifier.StateDead, notifier.ReasonAttemptsUsed, Course{Tries: 2, Maybe: 1}},
		"cancelled meanwhile": {Course{Cancel: notifier.ReasonCaller}, Return{Reason: notifier.ReasonBackoff},
			notifier.StateCancelled, notifier.ReasonCaller, Course{Cancel: notifier.ReasonCaller}},
	} {
		if state, reason := c.course.Return(&c.back, retry); state != c.state || reason != c.reason || c.course != c.after {
			t.Errorf("%s: got %q, %q and %+v; want %q, %q and %+v", name, state, reason, c.course, c.state, c.reason, c.after)
		}
	}
}

func TestCourse_RepeatedLapses(t *testing.T) {
	t.Parallel()
	const sendFirst = notifier.OrderSendFirst
	for name, c := range map[string]struct {
		course     Course
		maxUnknown int
		want       notifier.State
		waits      bool
	}{
		"second":                  {Course{Order: sendFirst, Lapses: 1}, 0, notifier.StatePending, false},
		"third":                   {Course{Order: sendFirst, Lapses: 2}, 0, notifier.StatePending, true},
		"seventh":                 {Course{Order: sendFirst, Lapses: 6}, 0, notifier.StatePending, true},
		"eighth":                  {Course{Order: sendFirst, Lapses: 7}, 0, notifier.StatePending, true},
		"hundredth":               {Course{Order: sendFirst, Lapses: 99}, 0, notifier.StatePending, true},
		"first, after many 5xx":   {Course{Order: sendFirst, Tries: 9, Maybe: 9, Fails: 9}, 0, notifier.StatePending, false},
		"eighth with max_unknown": {Course{Order: sendFirst, Lapses: 7}, 20, notifier.StatePending, false},
		"eighth, claim_first":     {Course{Order: notifier.OrderClaimFirst, Lapses: 7}, 0, notifier.StatePending, false},
	} {
		c.course.TimeLeft = time.Hour
		terms := notifier.Terms{Retry: notifier.Retry{Initial: time.Second, Factor: 2, Max: time.Minute, MaxUnknown: c.maxUnknown}}
		if got := c.course.Lapse(false, &terms); got.State != c.want || got.After > 0 != c.waits {
			t.Errorf("%s: got %s after %s, want %s and a delay: %t", name, got.State, got.After, c.want, c.waits)
		}
	}
}

func TestLapseBackoff(t *testing.T) {
	t.Parallel()
	const s = time.Second
	retry := notifier.Retry{Initial: 4 * s, Factor: 4, Max: 100 * s}
	for _, c := range []struct {
		n        int
		timeLeft time.Duration
		random   float64
		want     time.Duration
	}{
		{2, time.Hour, 1, 0},
		{3, time.Hour, 1, 16 * s},
		{3, time.Hour, 0, 8 * s},
		{4, time.Hour, 1, 32 * s},
		{7, time.Hour, 1, 256 * s},
		{3, 10 * s, 1, 5 * s},
		{7, 60 * s, 1, 30 * s},
		{9, 60 * s, 1, 60 * s},
		{5000, time.Hour, 1, time.Hour},
		{7, -s, 1, 0},
	} {
		if got := lapseBackoff(retry, c.n, c.timeLeft, c.random); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// A message that kills every node that leases it does so about 15 times in a day, and is still tried in its last hours.
func TestLapseBackoff_LimitsCrashes(t *testing.T) {
	t.Parallel()
	retry := notifier.Retry{Initial: 5 * time.Second, Factor: 4, Max: time.Hour}
	for _, random := range []float64{0, 0.5, 1} {
		crashes, atLastCrash := 0, time.Duration(0)
		for left := 24 * time.Hour; left > 0 && crashes < 100; left -= lapseBackoff(retry, crashes, left, random) {
			crashes++
			atLastCrash = left
		}
		if crashes < 14 || crashes > 19 || atLastCrash > 6*time.Hour {
			t.Errorf("jitter %v: got %d crashes, the last with %s left", random, crashes, atLastCrash)
		}
	}
}

func TestCourse_EndAfterUnknownOutcomes(t *testing.T) {
	t.Parallel()
	const unknown = notifier.StateUnknown
	for name, c := range map[string]struct {
		maybe, maxUnknown       int
		outOfTime, outOfRetries notifier.State
	}{
		"two":                    {2, 0, notifier.StateExpired, notifier.StateDead},
		"three":                  {3, 0, unknown, unknown},
		"three with max_unknown": {3, 20, notifier.StateExpired, notifier.StateDead},
	} {
		terms := notifier.Terms{Retry: notifier.Retry{MaxAttempts: 5, MaxUnknown: c.maxUnknown}}
		course := Course{Maybe: c.maybe}
		if got, _ := course.Expire(&terms); got != c.outOfTime {
			t.Errorf("%s: expired as %s, want %s", name, got, c.outOfTime)
		}
		if got, _ := Next(terms.Retry, 5, c.maybe, notifier.ReasonNone); got != c.outOfRetries {
			t.Errorf("%s: ran out of attempts as %s, want %s", name, got, c.outOfRetries)
		}
	}
}

// Stored terms keep their limits, and a limit of zero means none.
func TestNext_StoredLimits(t *testing.T) {
	t.Parallel()
	for stored, want := range map[string]notifier.State{
		`{"initial":1,"factor":4,"max":1,"max_attempts":8,"max_unknown":3}`: notifier.StateUnknown,
		`{"initial":1,"factor":4,"max":1,"max_attempts":0,"max_unknown":0}`: notifier.StatePending,
	} {
		var retry notifier.Retry
		if err := json.Unmarshal([]byte(stored), &retry); err != nil {
			t.Fatal(err)
		}
		if got, _ := Next(retry, 100, 100, notifier.ReasonNone); got != want {
			t.Errorf("%s: got %s, want %s", stored, got, want)
		}
		if again, err := json.Marshal(retry); err != nil || string(again) != stored {
			t.Errorf("%s is stored as %s, %v", stored, again, err)
		}
	}
}
