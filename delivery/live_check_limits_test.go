package delivery_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/testkit"
)

var checkPassed = channels.Result{Outcome: notifier.OutcomeSent}

func runQuietCases(t *testing.T, cases []quietCase) {
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, tc.check)
		})
	}
}

// passesEverySecondTime returns a check that fails with the sends, except on every second call. Checks never overlap.
func passesEverySecondTime() func(channels.Result) channels.Result {
	passes := true
	return func(send channels.Result) channels.Result {
		passes = !passes
		if passes {
			return checkPassed
		}
		return send
	}
}

func TestLiveCheck_SpacesProbesOnlyAfterAPassingCheck(t *testing.T) {
	t.Parallel()
	const outage = 10 * time.Minute
	runQuietCases(t, []quietCase{
		{"check passes at times", quietOutage{check: passesEverySecondTime(), phases: failFor(outage, result500),
			traffic: []messageStream{sendEvery("reminder", 15*time.Second, 0, outage), sendAt("reminder/later", outage+5*time.Minute, 3)}},
			map[string]arrivalLimits{"reminder": {10, 5 * time.Minute}, "reminder/later": {0, time.Second}}},
		{"probe that ignored a failing check", quietOutage{check: failsWithSends, phases: failFor(6*time.Minute, result500),
			traffic: []messageStream{sendAt("reminder", 0, 1), sendAt("reminder/kept", time.Minute, 1), sendAt("short_reminder", 4*time.Minute, 1)}},
			map[string]arrivalLimits{"reminder/kept": {0, 45 * time.Second}}},
	})
}

func TestLiveCheck_WaitDoublesWithEachLoss(t *testing.T) {
	t.Parallel()
	const outage = 15 * time.Minute
	urgent := sendEvery("urgent", time.Minute, 0, outage)
	// Virtual time starts at midnight.
	passesOnlyAfterOutage := func(channels.Result) channels.Result {
		if minute := time.Now().UTC().Minute(); minute >= 15 && minute < 17 {
			return checkPassed
		}
		return result500
	}
	outageThenOneFailure := []faultPhase{
		{until: outage, result: result500},
		{until: 17 * time.Minute, result: channels.Result{Outcome: notifier.OutcomeSent}},
		{until: 18 * time.Minute, result: result500, times: 1},
	}
	cases := []quietCase{
		// The first message is lost, and then one after 3, 6 and 12 minutes.
		{"total outage", quietOutage{check: failsWithSends, phases: failFor(outage, result500), traffic: []messageStream{urgent}},
			map[string]arrivalLimits{"urgent": {4, 45 * time.Second}}},
		{"check stays down after an outage", quietOutage{check: alwaysReturns(result500), phases: failFor(outage, result500), traffic: []messageStream{urgent}},
			map[string]arrivalLimits{"urgent": {4, outage}}},
		{"single failure after a recovery", quietOutage{check: passesOnlyAfterOutage, phases: outageThenOneFailure,
			traffic: []messageStream{urgent, sendAt("reminder", 17*time.Minute, 1), sendAt("urgent/later", 18*time.Minute, 1)}},
			map[string]arrivalLimits{"urgent/later": {0, 200 * time.Second}}},
	}
	runQuietCases(t, testkit.Size(cases[:1], cases))
}

// The unknown outcome of a retry loses nothing, but it confirms the check as a loss does.
func TestLiveCheck_OneRetryIgnoresTheCheckAfterARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := startQuietRun(t, quietOutage{check: failsWithSends, phases: failFor(time.Hour, result500), maxInFlight: 40})
		for range 30 {
			r.submit("alert")
		}
		r.sleepUntil(40 * time.Second)
		r.node(0).stop()
		before := r.countRequests()
		r.maxInFlight = 5
		r.running[0] = r.startNode(true)
		r.sleepUntil(90 * time.Second)
		if got := r.countRequests() - before; got != 1 {
			t.Errorf("got %d requests after the restart, want 1", got)
		}
	})
}

func (r *quietRun) countRequests() (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.messages {
		n += m.requests
	}
	return n
}

// The search for a probe never reaches a message behind a backlog, so one from the backlog must ignore the check for it.
func TestLiveCheck_MessageBehindABacklog(t *testing.T) {
	t.Parallel()
	const outage = 55 * time.Second // it ends before the backlog's own age overrides the check
	policies := quietPolicies(t)
	policies["short_reminder"] = strings.Replace(policies["short_reminder"], "2m", "45s", 1)
	behindBacklog := func(name string, check func(channels.Result) channels.Result, faultLasts time.Duration) quietOutage {
		return quietOutage{check: check, phases: failFor(faultLasts, result500), policies: policies, maxInFlight: 10,
			traffic: []messageStream{sendAt("reminder", 0, 1), sendAt("reminder/backlog", 5*time.Second, 60), sendAt(name, 10*time.Second, 1)}}
	}
	runQuietCases(t, []quietCase{
		{"short lifetime while only the check is down", behindBacklog("short_reminder", alwaysReturns(result500), 3*time.Second),
			map[string]arrivalLimits{"short_reminder": {0, 30 * time.Second}, "reminder/backlog": {0, 45 * time.Second}}},
		{"long lifetime in an outage", behindBacklog("reminder/behind", failsWithSends, outage),
			map[string]arrivalLimits{"reminder/behind": {0, 45 * time.Second}, "reminder/backlog": {0, 45 * time.Second}}},
		{"short lifetime in an outage", behindBacklog("short_reminder", failsWithSends, outage),
			map[string]arrivalLimits{"reminder/backlog": {1, 45 * time.Second}}},
	})
}
