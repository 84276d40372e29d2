package delivery_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func runQuietCases(t *testing.T, cases []deliverytest.QuietCase) {
	for _, tc := range cases {
		t.Run(tc.Name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, tc.Run)
		})
	}
}

// passesEverySecondTime returns a check that fails with the sends, except on every second call. Checks never overlap.
func passesEverySecondTime() func(channels.Result) channels.Result {
	passes := true
	return func(send channels.Result) channels.Result {
		passes = !passes
		if passes {
			return deliverytest.CheckPassed
		}
		return send
	}
}

func TestLiveCheck_SpacesProbesOnlyAfterAPassingCheck(t *testing.T) {
	t.Parallel()
	const outage = 10 * time.Minute
	runQuietCases(t, []deliverytest.QuietCase{
		{Name: "check passes at times",
			QuietOutage: deliverytest.QuietOutage{Check: passesEverySecondTime(), Phases: deliverytest.FailFor(outage, deliverytest.Result500),
				Traffic: []deliverytest.MessageStream{deliverytest.SendEvery("reminder", 15*time.Second, 0, outage),
					deliverytest.SendAt("reminder/later", outage+5*time.Minute, 3)}},
			Want: map[string]deliverytest.ArrivalLimits{"reminder": {Lost: 10, Delay: 5 * time.Minute}, "reminder/later": {Lost: 0, Delay: time.Second}}},
		{Name: "probe that ignored a failing check",
			QuietOutage: deliverytest.QuietOutage{Check: deliverytest.FailsWithSends, Phases: deliverytest.FailFor(6*time.Minute, deliverytest.Result500),
				Traffic: []deliverytest.MessageStream{deliverytest.SendAt("reminder", 0, 1),
					deliverytest.SendAt("reminder/kept", time.Minute, 1), deliverytest.SendAt("short_reminder", 4*time.Minute, 1)}},
			Want: map[string]deliverytest.ArrivalLimits{"reminder/kept": {Lost: 0, Delay: 45 * time.Second}}},
	})
}

func TestLiveCheck_WaitDoublesWithEachLoss(t *testing.T) {
	t.Parallel()
	const outage = 15 * time.Minute
	urgent := deliverytest.SendEvery("urgent", time.Minute, 0, outage)
	// Virtual time starts at midnight.
	passesOnlyAfterOutage := func(channels.Result) channels.Result {
		if minute := time.Now().UTC().Minute(); minute >= 15 && minute < 17 {
			return deliverytest.CheckPassed
		}
		return deliverytest.Result500
	}
	outageThenOneFailure := []deliverytest.FaultPhase{
		{Until: outage, Result: deliverytest.Result500},
		{Until: 17 * time.Minute, Result: channels.Result{Outcome: notifier.OutcomeSent}},
		{Until: 18 * time.Minute, Result: deliverytest.Result500, Times: 1},
	}
	cases := []deliverytest.QuietCase{
		// The first message is lost, and then one after 3, 6 and 12 minutes.
		{Name: "total outage",
			QuietOutage: deliverytest.QuietOutage{Check: deliverytest.FailsWithSends,
				Phases: deliverytest.FailFor(outage, deliverytest.Result500), Traffic: []deliverytest.MessageStream{urgent}},
			Want: map[string]deliverytest.ArrivalLimits{"urgent": {Lost: 4, Delay: 45 * time.Second}}},
		{Name: "check stays down after an outage",
			QuietOutage: deliverytest.QuietOutage{Check: deliverytest.AlwaysReturns(deliverytest.Result500),
				Phases: deliverytest.FailFor(outage, deliverytest.Result500), Traffic: []deliverytest.MessageStream{urgent}},
			Want: map[string]deliverytest.ArrivalLimits{"urgent": {Lost: 4, Delay: outage}}},
		{Name: "single failure after a recovery", QuietOutage: deliverytest.QuietOutage{Check: passesOnlyAfterOutage, Phases: outageThenOneFailure,
			Traffic: []deliverytest.MessageStream{urgent, deliverytest.SendAt("reminder", 17*time.Minute, 1),
				deliverytest.SendAt("urgent/later", 18*time.Minute, 1)}},
			Want: map[string]deliverytest.ArrivalLimits{"urgent/later": {Lost: 0, Delay: 200 * time.Second}}},
	}
	runQuietCases(t, testkit.Size(cases[:1], cases))
}

// The unknown outcome of a retry loses nothing, but it confirms the check as a loss does.
func TestLiveCheck_OneRetryIgnoresTheCheckAfterARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := deliverytest.StartQuietRun(t,
			deliverytest.QuietOutage{Check: deliverytest.FailsWithSends, Phases: deliverytest.FailFor(time.Hour, deliverytest.Result500), MaxInFlight: 40})
		for range 30 {
			r.Submit("alert")
		}
		r.SleepUntil(40 * time.Second)
		r.Node(0).Stop()
		before := countRequests(r)
		r.MaxInFlight = 5
		r.Running[0] = r.StartNode(true)
		r.SleepUntil(90 * time.Second)
		if got := countRequests(r) - before; got != 1 {
			t.Errorf("got %d requests after the restart, want 1", got)
		}
	})
}

func countRequests(r *deliverytest.QuietRun) (n int) {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	for _, m := range r.Messages {
		n += m.Requests
	}
	return n
}

// The search for a probe never reaches a message behind a backlog, so one from the backlog must ignore the check for it.
func TestLiveCheck_MessageBehindABacklog(t *testing.T) {
	t.Parallel()
	const outage = 55 * time.Second // it ends before the backlog's own age overrides the check
	policies := deliverytest.QuietPolicies(t)
	policies["short_reminder"] = strings.Replace(policies["short_reminder"], "2m", "45s", 1)
	behindBacklog := func(name string, check func(channels.Result) channels.Result, faultLasts time.Duration) deliverytest.QuietOutage {
		return deliverytest.QuietOutage{Check: check, Phases: deliverytest.FailFor(faultLasts, deliverytest.Result500), Policies: policies, MaxInFlight: 10,
			Traffic: []deliverytest.MessageStream{deliverytest.SendAt("reminder", 0, 1),
				deliverytest.SendAt("reminder/backlog", 5*time.Second, 60), deliverytest.SendAt(name, 10*time.Second, 1)}}
	}
	runQuietCases(t, []deliverytest.QuietCase{
		{Name: "short lifetime while only the check is down",
			QuietOutage: behindBacklog("short_reminder", deliverytest.AlwaysReturns(deliverytest.Result500), 3*time.Second),
			Want: map[string]deliverytest.ArrivalLimits{"short_reminder": {Lost: 0, Delay: 30 * time.Second},
				"reminder/backlog": {Lost: 0, Delay: 45 * time.Second}}},
		{Name: "long lifetime in an outage", QuietOutage: behindBacklog("reminder/behind", deliverytest.FailsWithSends, outage),
			Want: map[string]deliverytest.ArrivalLimits{"reminder/behind": {Lost: 0, Delay: 45 * time.Second},
				"reminder/backlog": {Lost: 0, Delay: 45 * time.Second}}},
		{Name: "short lifetime in an outage", QuietOutage: behindBacklog("short_reminder", deliverytest.FailsWithSends, outage),
			Want: map[string]deliverytest.ArrivalLimits{"reminder/backlog": {Lost: 1, Delay: 45 * time.Second}}},
	})
}
