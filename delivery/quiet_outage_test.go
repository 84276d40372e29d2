package delivery_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// quietCase is a row of TestRecovery for an account with little traffic.
type quietCase struct {
	name string
	quietOutage
	// want has the limits of each stream that is judged.
	want map[string]arrivalLimits
}

type arrivalLimits struct {
	lost  int
	delay time.Duration
}

// allowedRequests returns how many requests that may arrive a message's policy allows. A type without limits gets three,
// because its third is held until the provider works. Only random failures, and a provider that always fails for the
// message, can defeat that hold. It lasts for retry.max at most, so an outage of that length costs a fourth request.
func (o quietOutage) allowedRequests(stream string) int {
	const withoutLimit = 12
	isRandom := slices.ContainsFunc(o.phases, func(f faultPhase) bool { return f.percent > 0 })
	switch typ, _, _ := strings.Cut(stream, "/"); {
	case slices.Contains([]string{"reminder", "short_reminder", "day_reminder", "urgent", "no_retry", "single_try"}, typ):
		return 1
	case typ == "two_attempts", typ == "cooldown_code":
		return 2
	case typ == "capped_briefly", typ == "broken_push", typ == "capped" && isRandom:
		return 5
	case typ == "broken_for_an_hour", isRandom:
		return withoutLimit
	case o.outlastsHold:
		return 4
	}
	return 3
}

func (tc quietCase) check(t *testing.T) {
	r := startQuietRun(t, tc.quietOutage)
	r.play()
	all := r.countArrivals()
	for name, got := range all {
		t.Logf("%s: %s: %d of %d lost, the rest within %s", t.Name(), name, got.lost, got.accepted, got.delay)
		if limit := tc.allowedRequests(name); got.mostRequests > limit {
			t.Errorf("%s: a message had %d requests, want at most %d", name, got.mostRequests, limit)
		}
	}
	for name, want := range tc.want {
		if got := all[name]; got.accepted == 0 || got.lost > want.lost || got.delay > want.delay {
			t.Errorf("%s: %d of %d lost and the rest within %s, want at most %d lost and %s", name, got.lost, got.accepted, got.delay, want.lost, want.delay)
		}
	}
}

func testQuietOutages(t *testing.T) {
	cases := slices.Concat(heldRetryCases(), backupCases(), riskyProbeCases())
	for fault, result := range map[string]channels.Result{"500": result500, "hang": lostReply} {
		for _, tc := range append(totalOutageCases(result), partialFailureCases(result)...) {
			tc.name = fault + "/" + tc.name
			cases = append(cases, tc)
		}
	}
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, tc.check)
		})
	}
}

func totalOutageCases(result channels.Result) []quietCase {
	const m = time.Minute
	quarter, hour := failFor(15*m, result), failFor(time.Hour, result)
	everyMinute := func(name string, until time.Duration) []messageStream {
		return []messageStream{sendEvery(name, m, 0, until)}
	}
	none := func(name string, delay time.Duration) map[string]arrivalLimits {
		return map[string]arrivalLimits{name: {0, delay}}
	}
	return []quietCase{
		{"send_first, an hour", quietOutage{phases: hour, traffic: everyMinute("alert", 63*m)}, none("alert", 3*m)},
		{
			"send_first, an hour, six a minute",
			quietOutage{phases: hour, traffic: []messageStream{sendEvery("alert", m/6, 0, 63*m)}},
			none("alert", 3*m),
		},
		{"send_first, restart", quietOutage{phases: quarter, traffic: everyMinute("alert", 18*m), restarts: []time.Duration{12*m + m/2}}, none("alert", 3*m)},
		{"send_first, three nodes", quietOutage{phases: quarter, traffic: everyMinute("alert", 20*m), nodes: 3, spread: true}, none("alert", 5*m)},
		{"send_first, one of three nodes accepts", quietOutage{phases: quarter, traffic: everyMinute("alert", 20*m), nodes: 3}, none("alert", 5*m)},
		{"send_first, cap of 3", quietOutage{phases: quarter, traffic: everyMinute("capped", 18*m)}, none("capped", 3*m)},
		{"send_first, max_attempts of 3", quietOutage{phases: quarter, traffic: everyMinute("three_attempts", 18*m)}, none("three_attempts", 3*m)},
		{"send_first, single message", quietOutage{phases: quarter, traffic: everyMinute("alert", m)}, none("alert", time.Hour)},
		{"claim_first, an hour", quietOutage{phases: hour, traffic: everyMinute("reminder", time.Hour)}, map[string]arrivalLimits{"reminder": {22, 5 * m}}},
		{
			"claim_first, an hour, six a minute",
			quietOutage{phases: hour, traffic: []messageStream{sendEvery("reminder", m/6, 0, time.Hour)}},
			map[string]arrivalLimits{"reminder": {30, 5 * m}},
		},
	}
}

// partialFailureCases have a campaign whose last retries are the only traffic left. The slowest messages are those that fail
// three or more times in a row, and so have a long backoff.
func partialFailureCases(result channels.Result) (cases []quietCase) {
	for _, percent := range []int{25, 50} {
		for seed := range uint64(6) {
			o := quietOutage{
				phases:  []faultPhase{{until: 5 * time.Minute, result: result, percent: percent}},
				traffic: []messageStream{sendAt("alert", 0, 100)},
				nodes:   1 + 2*int(seed%2),
				spread:  true,
				seed:    seed,
			}
			name := fmt.Sprintf("%d%%, %d nodes, seed %d", percent, o.nodes, seed)
			cases = append(cases, quietCase{name, o, map[string]arrivalLimits{"alert": {0, 12 * time.Minute}}})
		}
	}
	return cases
}

func heldRetryCases() []quietCase {
	const s, m = time.Second, time.Minute
	type traffic = []messageStream
	type limits = map[string]arrivalLimits
	then := func(result channels.Result) []faultPhase {
		return []faultPhase{{until: 10 * m, result: result500}, {until: 12 * m, result: result}}
	}
	blip := failFor(45*s, result500)
	duringCampaign := func(until time.Duration) []faultPhase {
		return []faultPhase{{until: 3 * s, result: channels.Result{Outcome: notifier.OutcomeSent}}, {until: until, result: result500}}
	}
	var everyMinute []time.Duration
	for at := m / 2; at < 20*m; at += m {
		everyMinute = append(everyMinute, at)
	}
	return []quietCase{
		{
			"follows the next message",
			quietOutage{phases: blip, traffic: traffic{sendAt("alert", 0, 1), sendAt("reminder", 20*m, 1)}},
			limits{"alert": {0, 21*m - 45*s}, "reminder": {0, s}},
		},
		{
			"500, then unreachable",
			quietOutage{phases: then(resultUnreachable), traffic: traffic{sendEvery("alert", m, 0, 11*m), sendAt("code", 13*m, 1)}},
			limits{"alert": {0, 6 * m}, "code": {0, 11 * s}},
		},
		{
			"500, then 401",
			quietOutage{phases: then(result401), traffic: traffic{sendEvery("alert", m, 0, 11*m), sendAt("code", 13*m, 1)}},
			limits{"alert": {0, 6 * m}, "code": {0, 11 * s}},
		},
		{
			"code behind held retries",
			quietOutage{phases: failFor(10*m, result500), traffic: traffic{sendEvery("alert", m, 0, 9*m), sendAt("code", 9*m+30*s, 1)}},
			limits{"alert": {0, 4 * m}, "code": {0, 3 * m}},
		},
		{
			"lone code",
			quietOutage{phases: failFor(20*s, result500), traffic: traffic{sendAt("code", 0, 1)}},
			limits{"code": {0, 30 * s}},
		},
		{
			"codes after a brief fault",
			quietOutage{phases: failFor(25*s, result500), traffic: traffic{sendEvery("code", 3*s, 0, 9*s)}},
			limits{"code": {0, 40 * s}},
		},
		{"short lifetime", quietOutage{phases: blip, traffic: traffic{sendAt("reset", 0, 1)}}, limits{"reset": {0, 8 * m}}},
		{"quiet hours", quietOutage{phases: blip, traffic: traffic{sendAt("daytime", 0, 1)}}, limits{"daytime": {0, 10 * m}}},
		{"key window", quietOutage{phases: blip, traffic: traffic{sendAt("keyed", 0, 1)}}, limits{"keyed": {0, quietKeyWindow}}},
		{
			"one unknown outcome",
			quietOutage{phases: failFor(2*s, result500), traffic: traffic{sendAt("two_attempts", 0, 1)}},
			limits{"two_attempts": {0, 35 * s}},
		},
		{"cap whose window has passed", quietOutage{phases: blip, traffic: traffic{sendAt("capped_briefly", 0, 1)}}, limits{"capped_briefly": {0, 2 * m}}},
		{
			"route falls back when its attempts run out",
			quietOutage{phases: failFor(6*m, result500), traffic: traffic{sendAt("routed", 0, 3)}},
			limits{"routed": {0, 0}},
		},
		{
			"four slots",
			quietOutage{phases: failFor(20*m, result500), traffic: traffic{sendEvery("alert", 20*s, 0, 19*m), sendAt("code", 22*m, 1)}, maxInFlight: 4},
			limits{"alert": {0, 4 * m}, "code": {0, 11 * s}},
		},
		{
			"rate limit",
			quietOutage{phases: failFor(20*m, result500), traffic: traffic{sendEvery("alert", 30*s, 0, 19*m), sendAt("code", 22*m, 1)}, maxPerSecond: 1},
			limits{"alert": {0, 4 * m}, "code": {0, 11 * s}},
		},
		{
			"outage during a campaign",
			quietOutage{phases: duringCampaign(15 * m), traffic: traffic{sendAt("alert", 0, 60), sendAt("reminder", 17*m, 1)}, maxInFlight: 4},
			limits{"alert": {0, 4 * m}},
		},
		{
			"an hour's outage during a campaign",
			quietOutage{phases: duringCampaign(time.Hour), traffic: traffic{sendAt("alert", 0, 60), sendAt("reminder", 62*m, 1)}, maxInFlight: 4, outlastsHold: true},
			limits{"alert": {0, 4 * m}},
		},
		{
			"outage that outlasts retry.max",
			quietOutage{phases: failFor(70*m, result500), traffic: traffic{sendAt("alert", 0, 2), sendAt("reminder", 72*m, 1)}, outlastsHold: true},
			limits{"alert": {0, 4 * m}},
		},
		{
			"restart after retry.max",
			quietOutage{phases: failFor(70*m, result500), traffic: traffic{sendEvery("alert", 90*s, 0, 74*m)}, restarts: []time.Duration{65 * m}},
			limits{"alert": {0, 3 * m}},
		},
		{
			"restart every minute",
			quietOutage{phases: failFor(15*m, result500), traffic: traffic{sendEvery("alert", m, 0, 20*m)}, restarts: everyMinute},
			limits{"alert": {0, 5 * m}},
		},
		{
			"one bad node of three",
			quietOutage{
				phases:  failFor(time.Hour, result500),
				traffic: traffic{sendEvery("alert", m, 0, 15*m), sendEvery("reminder", m, 15*m, 20*m)},
				nodes:   3, spread: true, lastNodeOnly: true,
			},
			limits{"alert": {0, 5 * m}},
		},
	}
}

// backupCases check that a backup that fails loses no more than no backup, and that one that works delays nothing.
func backupCases() []quietCase {
	const s, m = time.Second, time.Minute
	type traffic = []messageStream
	type limits = map[string]arrivalLimits
	outage, outdatedToken := failFor(15*m, result500), failFor(24*time.Hour, result401)
	alerts := traffic{sendEvery("alert", m, 0, 17*m)}
	withBackup := func(backup []faultPhase, streams traffic) quietOutage {
		return quietOutage{phases: outage, hasBackup: true, backupPhases: backup, traffic: streams}
	}
	// In these cases, the messages expire before the primary recovers, so only the backup can send them.
	lateFailover := withBackup(nil, traffic{sendAt("reset", 0, 1)})
	lateFailover.phases = failFor(time.Hour, result500)
	lateFailover.breakerAfter = 2
	backupRecovers := withBackup(failFor(5*m, result500), traffic{sendEvery("reset", m, 0, 8*m)})
	backupRecovers.phases = lateFailover.phases
	return []quietCase{
		{"backup with an outdated token", withBackup(outdatedToken, alerts), limits{"alert": {0, 3 * m}}},
		{"backup with the same fault", withBackup(outage, alerts), limits{"alert": {0, 3 * m}}},
		{"backup with an outdated token, single message", withBackup(outdatedToken, traffic{sendAt("alert", 0, 1)}), limits{"alert": {0, time.Hour}}},
		{
			"backup with an outdated token, claim_first",
			withBackup(outdatedToken, traffic{sendEvery("reminder", 20*s, 0, 15*m)}),
			limits{"reminder": {14, 5 * m}},
		},
		{"backup that works", withBackup(nil, alerts), limits{"alert": {0, s}}},
		{"backup that works gets the last retry", lateFailover, limits{"reset": {0, 0}}},
		{"backup that recovers gets the held retries", backupRecovers, limits{"reset": {0, 0}}},
	}
}

func riskyProbeCases() []quietCase {
	const s, m = time.Second, time.Minute
	type traffic = []messageStream
	type limits = map[string]arrivalLimits
	outage := failFor(10*m, result500)
	reminders := sendEvery("reminder", 20*s, 0, 10*m)
	return []quietCase{
		{
			"high priority after an outage",
			quietOutage{phases: outage, traffic: traffic{reminders, sendAt("urgent", 10*m, 1)}},
			limits{"reminder": {12, 15 * s}, "urgent": {0, 11 * s}},
		},
		{
			"short lifetime after an outage",
			quietOutage{phases: outage, traffic: traffic{reminders, sendAt("short_reminder", 10*m, 1)}},
			limits{"reminder": {12, 30 * s}, "short_reminder": {0, 25 * s}},
		},
		{
			"short lifetime behind a backlog",
			quietOutage{phases: failFor(6*m, result500), traffic: traffic{sendAt("reminder", 0, 1200), sendAt("short_reminder", 6*m+10*s, 1)}},
			limits{"reminder": {125, m}, "short_reminder": {0, m}},
		},
		{
			"send_first behind a backlog",
			quietOutage{phases: failFor(6*m, result500), traffic: traffic{sendAt("reminder", 0, 1200), sendAt("alert", 6*m+10*s, 1)}},
			limits{"reminder": {125, m}, "alert": {0, m}},
		},
		{
			"quiet hours after an outage",
			quietOutage{phases: failFor(7*m, result500), traffic: traffic{sendEvery("day_reminder", 3*s, 0, 6*m)}},
			limits{"day_reminder": {35, 30 * s}},
		},
		{
			"two brief faults, ten minutes apart",
			quietOutage{
				phases:  failFor(10*m+3*s, result500), // no request falls between them
				traffic: traffic{sendAt("reminder/first", 0, 5), sendAt("reminder", 10*m, 20)},
			},
			limits{"reminder": {1, 15 * s}},
		},
		{
			"code behind unknown: stop",
			quietOutage{phases: outage, traffic: traffic{sendEvery("no_retry", 20*s, 0, 10*m), sendAt("code", 10*m, 1)}},
			limits{"no_retry": {12, 15 * s}, "code": {0, 11 * s}},
		},
		{
			"broken messages on a working account",
			quietOutage{traffic: traffic{sendEvery("broken_for_an_hour", m, 0, 12*m), sendAt("reminder", 10*m+5*s, 1), sendEvery("reminder/later", 20*s, 12*m, 20*m)}},
			limits{"reminder": {0, 30 * s}, "reminder/later": {0, m}},
		},
		{
			"codes behind the retries to a few failing addresses",
			quietOutage{traffic: traffic{sendAt("alert", 0, 100), sendAt("broken_push", 2*s, 20), sendEvery("brief_code", 30*s, 30*s, 5*m+s)}},
			limits{"alert": {0, s}, "brief_code": {0, 11 * s}},
		},
		{
			"code with a cooldown beside retries",
			quietOutage{phases: failFor(2*m, result500), traffic: traffic{sendAt("alert", 0, 30), sendEvery("cooldown_code", 10*s, m, 2*m)}},
			limits{"alert": {0, 3 * m}, "cooldown_code": {0, 15 * s}},
		},
		{
			"single attempt beside retries of a higher priority",
			quietOutage{phases: failFor(2*m, result500), traffic: traffic{sendAt("reset", 0, 30), sendAt("single_try", m, 3)}},
			limits{"reset": {0, 3 * m}, "single_try": {0, 15 * s}},
		},
		{
			"code with a cooldown as the only candidate",
			quietOutage{phases: failFor(m, result500), traffic: traffic{sendAt("reminder", 0, 5), sendAt("cooldown_code", m, 1)}},
			limits{"cooldown_code": {0, 11 * s}},
		},
		{
			"code with a cooldown behind the retries to a few failing addresses",
			quietOutage{traffic: traffic{sendAt("alert", 0, 100), sendAt("broken_push", 2*s, 20), sendAt("cooldown_code", 30*s, 1)}},
			limits{"cooldown_code": {0, 3 * m}},
		},
		{
			"unreachable provider",
			quietOutage{phases: failFor(10*m, resultUnreachable), traffic: traffic{reminders}},
			limits{"reminder": {0, 30 * m}},
		},
	}
}
