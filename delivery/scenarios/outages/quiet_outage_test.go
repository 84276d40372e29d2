package outages

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func testQuietOutages(t *testing.T) {
	cases := slices.Concat(heldRetryCases(), backupCases(), riskyProbeCases())
	for fault, result := range map[string]channels.Result{"500": deliverytest.Result500, "hang": deliverytest.LostReply} {
		for _, tc := range append(totalOutageCases(result), partialFailureCases(result)...) {
			tc.Name = fault + "/" + tc.Name
			cases = append(cases, tc)
		}
	}
	for _, tc := range cases {
		t.Run(tc.Name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, tc.Run)
		})
	}
}

func totalOutageCases(result channels.Result) []deliverytest.QuietCase {
	const m = time.Minute
	quarter, hour := deliverytest.FailFor(15*m, result), deliverytest.FailFor(time.Hour, result)
	everyMinute := func(name string, until time.Duration) []deliverytest.MessageStream {
		return []deliverytest.MessageStream{deliverytest.SendEvery(name, m, 0, until)}
	}
	none := func(name string, delay time.Duration) map[string]deliverytest.ArrivalLimits {
		return map[string]deliverytest.ArrivalLimits{name: {Lost: 0, Delay: delay}}
	}
	return []deliverytest.QuietCase{
		{Name: "send_first, an hour", QuietOutage: deliverytest.QuietOutage{Phases: hour, Traffic: everyMinute("alert", 63*m)}, Want: none("alert", 3*m)},
		{
			Name:        "send_first, an hour, six a minute",
			QuietOutage: deliverytest.QuietOutage{Phases: hour, Traffic: []deliverytest.MessageStream{deliverytest.SendEvery("alert", m/6, 0, 63*m)}},
			Want:        none("alert", 3*m),
		},
		{Name: "send_first, restart",
			QuietOutage: deliverytest.QuietOutage{Phases: quarter, Traffic: everyMinute("alert", 18*m), Restarts: []time.Duration{12*m + m/2}},
			Want:        none("alert", 3*m)},
		{Name: "send_first, three nodes",
			QuietOutage: deliverytest.QuietOutage{Phases: quarter, Traffic: everyMinute("alert", 20*m), Nodes: 3, Spread: true}, Want: none("alert", 5*m)},
		{Name: "send_first, one of three nodes accepts",
			QuietOutage: deliverytest.QuietOutage{Phases: quarter, Traffic: everyMinute("alert", 20*m), Nodes: 3}, Want: none("alert", 5*m)},
		{Name: "send_first, cap of 3", QuietOutage: deliverytest.QuietOutage{Phases: quarter, Traffic: everyMinute("capped", 18*m)}, Want: none("capped", 3*m)},
		{Name: "send_first, max_attempts of 3",
			QuietOutage: deliverytest.QuietOutage{Phases: quarter, Traffic: everyMinute("three_attempts", 18*m)}, Want: none("three_attempts", 3*m)},
		{Name: "send_first, single message",
			QuietOutage: deliverytest.QuietOutage{Phases: quarter, Traffic: everyMinute("alert", m)}, Want: none("alert", time.Hour)},
		{Name: "claim_first, an hour", QuietOutage: deliverytest.QuietOutage{Phases: hour, Traffic: everyMinute("reminder", time.Hour)},
			Want: map[string]deliverytest.ArrivalLimits{"reminder": {Lost: 22, Delay: 5 * m}}},
		{
			Name:        "claim_first, an hour, six a minute",
			QuietOutage: deliverytest.QuietOutage{Phases: hour, Traffic: []deliverytest.MessageStream{deliverytest.SendEvery("reminder", m/6, 0, time.Hour)}},
			Want:        map[string]deliverytest.ArrivalLimits{"reminder": {Lost: 30, Delay: 5 * m}},
		},
	}
}

// partialFailureCases have a campaign whose last retries are the only traffic left. The slowest messages are those that fail
// three or more times in a row, and so have a long backoff.
func partialFailureCases(result channels.Result) (cases []deliverytest.QuietCase) {
	for _, percent := range []int{25, 50} {
		for seed := range uint64(6) {
			o := deliverytest.QuietOutage{
				Phases:  []deliverytest.FaultPhase{{Until: 5 * time.Minute, Result: result, Percent: percent}},
				Traffic: []deliverytest.MessageStream{deliverytest.SendAt("alert", 0, 100)},
				Nodes:   1 + 2*int(seed%2),
				Spread:  true,
				Seed:    seed,
			}
			name := fmt.Sprintf("%d%%, %d nodes, seed %d", percent, o.Nodes, seed)
			cases = append(cases,
				deliverytest.QuietCase{Name: name, QuietOutage: o, Want: map[string]deliverytest.ArrivalLimits{"alert": {Lost: 0, Delay: 12 * time.Minute}}})
		}
	}
	return cases
}

func heldRetryCases() []deliverytest.QuietCase {
	const s, m = time.Second, time.Minute
	type traffic = []deliverytest.MessageStream
	type limits = map[string]deliverytest.ArrivalLimits
	then := func(result channels.Result) []deliverytest.FaultPhase {
		return []deliverytest.FaultPhase{{Until: 10 * m, Result: deliverytest.Result500}, {Until: 12 * m, Result: result}}
	}
	blip := deliverytest.FailFor(45*s, deliverytest.Result500)
	duringCampaign := func(until time.Duration) []deliverytest.FaultPhase {
		return []deliverytest.FaultPhase{{Until: 3 * s, Result: channels.Result{Outcome: notifier.OutcomeSent}}, {Until: until, Result: deliverytest.Result500}}
	}
	var everyMinute []time.Duration
	for at := m / 2; at < 20*m; at += m {
		everyMinute = append(everyMinute, at)
	}
	return []deliverytest.QuietCase{
		{
			Name:        "follows the next message",
			QuietOutage: deliverytest.QuietOutage{Phases: blip, Traffic: traffic{deliverytest.SendAt("alert", 0, 1), deliverytest.SendAt("reminder", 20*m, 1)}},
			Want:        limits{"alert": {Lost: 0, Delay: 21*m - 45*s}, "reminder": {Lost: 0, Delay: s}},
		},
		{
			Name: "500, then unreachable",
			QuietOutage: deliverytest.QuietOutage{Phases: then(deliverytest.ResultUnreachable),
				Traffic: traffic{deliverytest.SendEvery("alert", m, 0, 11*m), deliverytest.SendAt("code", 13*m, 1)}},
			Want: limits{"alert": {Lost: 0, Delay: 6 * m}, "code": {Lost: 0, Delay: 11 * s}},
		},
		{
			Name: "500, then 401",
			QuietOutage: deliverytest.QuietOutage{Phases: then(deliverytest.Result401),
				Traffic: traffic{deliverytest.SendEvery("alert", m, 0, 11*m), deliverytest.SendAt("code", 13*m, 1)}},
			Want: limits{"alert": {Lost: 0, Delay: 6 * m}, "code": {Lost: 0, Delay: 11 * s}},
		},
		{
			Name: "code behind held retries",
			QuietOutage: deliverytest.QuietOutage{Phases: deliverytest.FailFor(10*m, deliverytest.Result500),
				Traffic: traffic{deliverytest.SendEvery("alert", m, 0, 9*m), deliverytest.SendAt("code", 9*m+30*s, 1)}},
			Want: limits{"alert": {Lost: 0, Delay: 4 * m}, "code": {Lost: 0, Delay: 3 * m}},
		},
		{
			Name: "lone code",
			QuietOutage: deliverytest.QuietOutage{Phases: deliverytest.FailFor(20*s, deliverytest.Result500),
				Traffic: traffic{deliverytest.SendAt("code", 0, 1)}},
			Want: limits{"code": {Lost: 0, Delay: 30 * s}},
		},
		{
			Name: "codes after a brief fault",
			QuietOutage: deliverytest.QuietOutage{Phases: deliverytest.FailFor(25*s, deliverytest.Result500),
				Traffic: traffic{deliverytest.SendEvery("code", 3*s, 0, 9*s)}},
			Want: limits{"code": {Lost: 0, Delay: 40 * s}},
		},
		{Name: "short lifetime", QuietOutage: deliverytest.QuietOutage{Phases: blip, Traffic: traffic{deliverytest.SendAt("reset", 0, 1)}},
			Want: limits{"reset": {Lost: 0, Delay: 8 * m}}},
		{Name: "quiet hours", QuietOutage: deliverytest.QuietOutage{Phases: blip, Traffic: traffic{deliverytest.SendAt("daytime", 0, 1)}},
			Want: limits{"daytime": {Lost: 0, Delay: 10 * m}}},
		{Name: "key window", QuietOutage: deliverytest.QuietOutage{Phases: blip, Traffic: traffic{deliverytest.SendAt("keyed", 0, 1)}},
			Want: limits{"keyed": {Lost: 0, Delay: deliverytest.QuietKeyWindow}}},
		{
			Name: "one unknown outcome",
			QuietOutage: deliverytest.QuietOutage{Phases: deliverytest.FailFor(2*s, deliverytest.Result500),
				Traffic: traffic{deliverytest.SendAt("two_attempts", 0, 1)}},
			Want: limits{"two_attempts": {Lost: 0, Delay: 35 * s}},
		},
		{Name: "cap whose window has passed",
			QuietOutage: deliverytest.QuietOutage{Phases: blip, Traffic: traffic{deliverytest.SendAt("capped_briefly", 0, 1)}},
			Want:        limits{"capped_briefly": {Lost: 0, Delay: 2 * m}}},
		{
			Name: "route falls back when its attempts run out",
			QuietOutage: deliverytest.QuietOutage{Phases: deliverytest.FailFor(6*m, deliverytest.Result500),
				Traffic: traffic{deliverytest.SendAt("routed", 0, 3)}},
			Want: limits{"routed": {Lost: 0, Delay: 0}},
		},
		{
			Name: "four slots",
			QuietOutage: deliverytest.QuietOutage{Phases: deliverytest.FailFor(20*m, deliverytest.Result500),
				Traffic: traffic{deliverytest.SendEvery("alert", 20*s, 0, 19*m), deliverytest.SendAt("code", 22*m, 1)}, MaxInFlight: 4},
			Want: limits{"alert": {Lost: 0, Delay: 4 * m}, "code": {Lost: 0, Delay: 11 * s}},
		},
		{
			Name: "rate limit",
			QuietOutage: deliverytest.QuietOutage{Phases: deliverytest.FailFor(20*m, deliverytest.Result500),
				Traffic: traffic{deliverytest.SendEvery("alert", 30*s, 0, 19*m), deliverytest.SendAt("code", 22*m, 1)}, MaxPerSecond: 1},
			Want: limits{"alert": {Lost: 0, Delay: 4 * m}, "code": {Lost: 0, Delay: 11 * s}},
		},
		{
			Name: "outage during a campaign",
			QuietOutage: deliverytest.QuietOutage{Phases: duringCampaign(15 * m),
				Traffic: traffic{deliverytest.SendAt("alert", 0, 60), deliverytest.SendAt("reminder", 17*m, 1)}, MaxInFlight: 4},
			Want: limits{"alert": {Lost: 0, Delay: 4 * m}},
		},
		{
			Name: "an hour's outage during a campaign",
			QuietOutage: deliverytest.QuietOutage{Phases: duringCampaign(time.Hour),
				Traffic: traffic{deliverytest.SendAt("alert", 0, 60), deliverytest.SendAt("reminder", 62*m, 1)}, MaxInFlight: 4, OutlastsHold: true},
			Want: limits{"alert": {Lost: 0, Delay: 4 * m}},
		},
		{
			Name: "outage that outlasts retry.max",
			QuietOutage: deliverytest.QuietOutage{Phases: deliverytest.FailFor(70*m, deliverytest.Result500),
				Traffic: traffic{deliverytest.SendAt("alert", 0, 2), deliverytest.SendAt("reminder", 72*m, 1)}, OutlastsHold: true},
			Want: limits{"alert": {Lost: 0, Delay: 4 * m}},
		},
		{
			Name: "restart after retry.max",
			QuietOutage: deliverytest.QuietOutage{Phases: deliverytest.FailFor(70*m, deliverytest.Result500),
				Traffic: traffic{deliverytest.SendEvery("alert", 90*s, 0, 74*m)}, Restarts: []time.Duration{65 * m}},
			Want: limits{"alert": {Lost: 0, Delay: 3 * m}},
		},
		{
			Name: "restart every minute",
			QuietOutage: deliverytest.QuietOutage{Phases: deliverytest.FailFor(15*m, deliverytest.Result500),
				Traffic: traffic{deliverytest.SendEvery("alert", m, 0, 20*m)}, Restarts: everyMinute},
			Want: limits{"alert": {Lost: 0, Delay: 5 * m}},
		},
		{
			Name: "one bad node of three",
			QuietOutage: deliverytest.QuietOutage{
				Phases:  deliverytest.FailFor(time.Hour, deliverytest.Result500),
				Traffic: traffic{deliverytest.SendEvery("alert", m, 0, 15*m), deliverytest.SendEvery("reminder", m, 15*m, 20*m)},
				Nodes:   3, Spread: true, LastNodeOnly: true,
			},
			Want: limits{"alert": {Lost: 0, Delay: 5 * m}},
		},
	}
}

// backupCases check that a backup that fails loses no more than no backup, and that one that works delays nothing.
func backupCases() []deliverytest.QuietCase {
	const s, m = time.Second, time.Minute
	type traffic = []deliverytest.MessageStream
	type limits = map[string]deliverytest.ArrivalLimits
	outage, outdatedToken := deliverytest.FailFor(15*m, deliverytest.Result500), deliverytest.FailFor(24*time.Hour, deliverytest.Result401)
	alerts := traffic{deliverytest.SendEvery("alert", m, 0, 17*m)}
	withBackup := func(backup []deliverytest.FaultPhase, streams traffic) deliverytest.QuietOutage {
		return deliverytest.QuietOutage{Phases: outage, HasBackup: true, BackupPhases: backup, Traffic: streams}
	}
	// In these cases, the messages expire before the primary recovers, so only the backup can send them.
	lateFailover := withBackup(nil, traffic{deliverytest.SendAt("reset", 0, 1)})
	lateFailover.Phases = deliverytest.FailFor(time.Hour, deliverytest.Result500)
	lateFailover.BreakerAfter = 2
	backupRecovers := withBackup(deliverytest.FailFor(5*m, deliverytest.Result500), traffic{deliverytest.SendEvery("reset", m, 0, 8*m)})
	backupRecovers.Phases = lateFailover.Phases
	return []deliverytest.QuietCase{
		{Name: "backup with an outdated token", QuietOutage: withBackup(outdatedToken, alerts), Want: limits{"alert": {Lost: 0, Delay: 3 * m}}},
		{Name: "backup with the same fault", QuietOutage: withBackup(outage, alerts), Want: limits{"alert": {Lost: 0, Delay: 3 * m}}},
		{Name: "backup with an outdated token, single message", QuietOutage: withBackup(outdatedToken, traffic{deliverytest.SendAt("alert", 0, 1)}),
			Want: limits{"alert": {Lost: 0, Delay: time.Hour}}},
		{
			Name:        "backup with an outdated token, claim_first",
			QuietOutage: withBackup(outdatedToken, traffic{deliverytest.SendEvery("reminder", 20*s, 0, 15*m)}),
			Want:        limits{"reminder": {Lost: 14, Delay: 5 * m}},
		},
		{Name: "backup that works", QuietOutage: withBackup(nil, alerts), Want: limits{"alert": {Lost: 0, Delay: s}}},
		{Name: "backup that works gets the last retry", QuietOutage: lateFailover, Want: limits{"reset": {Lost: 0, Delay: 0}}},
		{Name: "backup that recovers gets the held retries", QuietOutage: backupRecovers, Want: limits{"reset": {Lost: 0, Delay: 0}}},
	}
}

func riskyProbeCases() []deliverytest.QuietCase {
	const s, m = time.Second, time.Minute
	type traffic = []deliverytest.MessageStream
	type limits = map[string]deliverytest.ArrivalLimits
	outage := deliverytest.FailFor(10*m, deliverytest.Result500)
	reminders := deliverytest.SendEvery("reminder", 20*s, 0, 10*m)
	return []deliverytest.QuietCase{
		{
			Name:        "high priority after an outage",
			QuietOutage: deliverytest.QuietOutage{Phases: outage, Traffic: traffic{reminders, deliverytest.SendAt("urgent", 10*m, 1)}},
			Want:        limits{"reminder": {Lost: 12, Delay: 15 * s}, "urgent": {Lost: 0, Delay: 11 * s}},
		},
		{
			Name:        "short lifetime after an outage",
			QuietOutage: deliverytest.QuietOutage{Phases: outage, Traffic: traffic{reminders, deliverytest.SendAt("short_reminder", 10*m, 1)}},
			Want:        limits{"reminder": {Lost: 12, Delay: 30 * s}, "short_reminder": {Lost: 0, Delay: 25 * s}},
		},
		{
			Name: "short lifetime behind a backlog",
			QuietOutage: deliverytest.QuietOutage{Phases: deliverytest.FailFor(6*m, deliverytest.Result500),
				Traffic: traffic{deliverytest.SendAt("reminder", 0, 1200), deliverytest.SendAt("short_reminder", 6*m+10*s, 1)}},
			Want: limits{"reminder": {Lost: 125, Delay: m}, "short_reminder": {Lost: 0, Delay: m}},
		},
		{
			Name: "send_first behind a backlog",
			QuietOutage: deliverytest.QuietOutage{Phases: deliverytest.FailFor(6*m, deliverytest.Result500),
				Traffic: traffic{deliverytest.SendAt("reminder", 0, 1200), deliverytest.SendAt("alert", 6*m+10*s, 1)}},
			Want: limits{"reminder": {Lost: 125, Delay: m}, "alert": {Lost: 0, Delay: m}},
		},
		{
			Name: "quiet hours after an outage",
			QuietOutage: deliverytest.QuietOutage{Phases: deliverytest.FailFor(7*m, deliverytest.Result500),
				Traffic: traffic{deliverytest.SendEvery("day_reminder", 3*s, 0, 6*m)}},
			Want: limits{"day_reminder": {Lost: 35, Delay: 30 * s}},
		},
		{
			Name: "two brief faults, ten minutes apart",
			QuietOutage: deliverytest.QuietOutage{
				Phases:  deliverytest.FailFor(10*m+3*s, deliverytest.Result500), // no request falls between them
				Traffic: traffic{deliverytest.SendAt("reminder/first", 0, 5), deliverytest.SendAt("reminder", 10*m, 20)},
			},
			Want: limits{"reminder": {Lost: 1, Delay: 15 * s}},
		},
		{
			Name: "code behind unknown: stop",
			QuietOutage: deliverytest.QuietOutage{Phases: outage,
				Traffic: traffic{deliverytest.SendEvery("no_retry", 20*s, 0, 10*m), deliverytest.SendAt("code", 10*m, 1)}},
			Want: limits{"no_retry": {Lost: 12, Delay: 15 * s}, "code": {Lost: 0, Delay: 11 * s}},
		},
		{
			Name: "broken messages on a working account",
			QuietOutage: deliverytest.QuietOutage{Traffic: traffic{deliverytest.SendEvery("broken_for_an_hour", m, 0, 12*m),
				deliverytest.SendAt("reminder", 10*m+5*s, 1), deliverytest.SendEvery("reminder/later", 20*s, 12*m, 20*m)}},
			Want: limits{"reminder": {Lost: 0, Delay: 30 * s}, "reminder/later": {Lost: 0, Delay: m}},
		},
		{
			Name: "codes behind the retries to a few failing addresses",
			QuietOutage: deliverytest.QuietOutage{Traffic: traffic{deliverytest.SendAt("alert", 0, 100),
				deliverytest.SendAt("broken_push", 2*s, 20), deliverytest.SendEvery("brief_code", 30*s, 30*s, 5*m+s)}},
			Want: limits{"alert": {Lost: 0, Delay: s}, "brief_code": {Lost: 0, Delay: 11 * s}},
		},
		{
			Name: "code with a cooldown beside retries",
			QuietOutage: deliverytest.QuietOutage{Phases: deliverytest.FailFor(2*m, deliverytest.Result500),
				Traffic: traffic{deliverytest.SendAt("alert", 0, 30), deliverytest.SendEvery("cooldown_code", 10*s, m, 2*m)}},
			Want: limits{"alert": {Lost: 0, Delay: 3 * m}, "cooldown_code": {Lost: 0, Delay: 15 * s}},
		},
		{
			Name: "single attempt beside retries of a higher priority",
			QuietOutage: deliverytest.QuietOutage{Phases: deliverytest.FailFor(2*m, deliverytest.Result500),
				Traffic: traffic{deliverytest.SendAt("reset", 0, 30), deliverytest.SendAt("single_try", m, 3)}},
			Want: limits{"reset": {Lost: 0, Delay: 3 * m}, "single_try": {Lost: 0, Delay: 15 * s}},
		},
		{
			Name: "code with a cooldown as the only candidate",
			QuietOutage: deliverytest.QuietOutage{Phases: deliverytest.FailFor(m, deliverytest.Result500),
				Traffic: traffic{deliverytest.SendAt("reminder", 0, 5), deliverytest.SendAt("cooldown_code", m, 1)}},
			Want: limits{"cooldown_code": {Lost: 0, Delay: 11 * s}},
		},
		{
			Name: "code with a cooldown behind the retries to a few failing addresses",
			QuietOutage: deliverytest.QuietOutage{Traffic: traffic{deliverytest.SendAt("alert", 0, 100),
				deliverytest.SendAt("broken_push", 2*s, 20), deliverytest.SendAt("cooldown_code", 30*s, 1)}},
			Want: limits{"cooldown_code": {Lost: 0, Delay: 3 * m}},
		},
		{
			Name:        "unreachable provider",
			QuietOutage: deliverytest.QuietOutage{Phases: deliverytest.FailFor(10*m, deliverytest.ResultUnreachable), Traffic: traffic{reminders}},
			Want:        limits{"reminder": {Lost: 0, Delay: 30 * m}},
		},
	}
}
