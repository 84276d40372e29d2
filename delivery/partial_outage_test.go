package delivery_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

// always500 is a number of failures that no message outlasts.
const always500 = 100

// sendPattern submits a message of a type every ten seconds, for the given period and in the background. Each character of
// the repeating pattern is a message that is sent at once ("."), is sent by its first retry ("r"), or always fails ("x").
func (r *quietRun) sendPattern(typ, pattern string, from, until time.Duration) {
	const every = 10 * time.Second
	var sender sync.WaitGroup
	r.t.Cleanup(sender.Wait)
	sender.Go(func() {
		for i := range int((until - from) / every) {
			r.sleepUntil(from + time.Duration(i)*every)
			if r.t.Context().Err() != nil {
				return
			}
			failures := map[byte]int{'r': 1, 'x': always500}[pattern[i%len(pattern)]]
			r.submitFailing(typ+"/traffic", failures)
		}
	})
}

// wantArrival checks when the only message of a stream arrived, and how many requests that took.
func (r *quietRun) wantArrival(name string, from, until time.Duration, requests int) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.messages {
		if m.name != name {
			continue
		}
		at := m.arrivedAt.Sub(r.start)
		if at < from || at > until || m.requests != requests {
			r.t.Errorf("%s arrived after %s with %d requests, want %s to %s and %d", name, at, m.requests, from, until, requests)
		}
		return
	}
	r.t.Errorf("%s was not submitted", name)
}

// Each message fails twice at the start of an outage of 20 minutes. Its last retry is due within three minutes.
func TestPartialOutage_HoldsMessagesThatCanWait(t *testing.T) {
	t.Parallel()
	const (
		m      = time.Minute
		outage = 20 * m
	)
	cases := []struct {
		typ, policy string
		from, until time.Duration
	}{
		{"receipt", "expires_after: 24h", outage, outage + 9*m},
		{"three_an_hour", "expires_after: 24h\nretry: {max_unknown: 5}\ncaps: [{name: three, per: [recipient], limit: 3, window: 1h}]", outage, outage + 9*m},
		{"high_priority", "expires_after: 24h\npriority: high", 0, 6 * m},
		{"one_hour", "expires_after: 1h", 0, 6 * m},
		{"seventy_minutes", "expires_after: 70m", 12 * m, 15 * m},
		{"before_quiet_hours", "expires_after: 24h\nquiet_hours: {from: \"01:15\", to: \"10:00\", zone: UTC}", 14 * m, 18 * m},
	}
	synctest.Test(t, func(t *testing.T) {
		policies := quietPolicies(t)
		for _, tc := range cases {
			policies[tc.typ] = "data: {n: {required: true}}\nchannels: [{channel: sms, account: main}]\norder: send_first\n" + tc.policy + "\n"
		}
		r := startQuietRun(t, quietOutage{policies: policies})
		r.sendPattern("alert", ".r.", 0, outage)
		r.sendPattern("alert", ".", outage, outage+9*m)
		for i, tc := range cases {
			r.sleepUntil(2*m + time.Duration(i)*10*time.Second)
			r.submitFailing(tc.typ, 2)
		}
		r.sleepUntil(outage + 9*m)
		for _, tc := range cases {
			r.wantArrival(tc.typ, tc.from, tc.until, 3)
		}
	})
}

// The limits of a hold count from a message's due time, and a keyed resend must leave within its key window.
func TestPartialOutage_LimitsOfAHold(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	const m = time.Minute
	// With a lifetime of two hours, a quarter ends before the last hour begins.
	const twoHours = "data: {n: {required: true}}\nchannels: [{channel: sms, account: main}]\norder: send_first\nexpires_after: 2h\n"
	for name, test := range map[string]func(r *quietRun){
		"a quarter of the lifetime": func(r *quietRun) {
			r.sendPattern("alert", ".r.", 0, 40*m)
			r.sleepUntil(2 * m)
			r.submitFailing("two_hours", 2)
			r.sleepUntil(40 * m)
			r.wantArrival("two_hours", 32*m, 37*m, 3)
		},
		"scheduled": func(r *quietRun) {
			r.submitFailing("two_hours", 2, func(req *notifier.Request) { req.SendAt = r.start.Add(time.Hour) })
			r.sendPattern("alert", ".r.", 58*m, 98*m)
			r.sleepUntil(98 * m)
			r.wantArrival("two_hours", 90*m, 95*m, 3)
		},
		"redriven": func(r *quietRun) {
			r.sendPattern("alert", ".", 0, 5*m)
			id := r.submitFailing("limited", 5)
			r.sendPattern("alert", ".r.", 38*m, 70*m)
			r.sleepUntil(40 * m)
			if _, _, err := r.node(0).redrive(r.node(0).readStored(id).ID); err != nil {
				r.t.Fatal(err)
			}
			r.sleepUntil(70 * m)
			r.wantArrival("limited", 60*m, 65*m, 6) // the redrive has 80 minutes
		},
		"keyed resend": func(r *quietRun) {
			r.sendPattern("keyed", ".r.", 0, 25*m)
			r.sleepUntil(2 * m)
			r.submitFailing("keyed", 2)
			r.sleepUntil(25 * m)
			r.wantArrival("keyed", 17*m, 20*m, 3) // an hour before half of the key window has passed
		},
		"no further traffic": func(r *quietRun) {
			r.sendPattern("alert", ".r.", 0, 30*m)
			r.sleepUntil(2 * m)
			r.submitFailing("alert", 2)
			r.sleepUntil(55 * m)
			r.wantArrival("alert", 30*m, 51*m, 3)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				policies := quietPolicies(t)
				policies["two_hours"] = twoHours
				policies["limited"] = twoHours + "retry: {max_unknown: 3}\n"
				test(startQuietRun(t, quietOutage{policies: policies, keyWindow: 150 * m}))
			})
		})
	}
}

// Recipients who always fail keep up the failures of first attempts, but no retry succeeds.
func TestPartialOutage_FailingRecipientsProlongNoHold(t *testing.T) {
	t.Parallel()
	const m = time.Minute
	synctest.Test(t, func(t *testing.T) {
		r := startQuietRun(t, quietOutage{})
		r.sendPattern("alert", "...x", 0, 10*m)
		r.sleepUntil(3 * m)
		r.submitFailing("alert", 1)
		r.submitFailing("alert/held", 2)
		r.sleepUntil(10 * m)
		r.wantArrival("alert/held", 0, 8*m, 3)
	})
}

// The failures of retries belong to messages whose first attempts have already counted.
func TestPartialOutage_FailedRetriesAreNoSign(t *testing.T) {
	t.Parallel()
	const m = time.Minute
	synctest.Test(t, func(t *testing.T) {
		policies := quietPolicies(t)
		policies["persistent"] = policies["alert"] + "retry: {initial: 2s, factor: 1, max_unknown: 8, max_attempts: 8}\n"
		r := startQuietRun(t, quietOutage{policies: policies})
		r.sendPattern("alert", ".", 0, 4*m)
		r.sleepUntil(15 * time.Second)
		r.submitFailing("persistent", 7)
		r.sleepUntil(35 * time.Second)
		r.submitFailing("persistent/sent by a retry", 1)
		r.sleepUntil(4 * m)
		r.wantArrival("persistent", 0, 2*m+20*time.Second, 8)
	})
}

const manyRequestsFail = "Retries on sms are waiting, because many requests to a provider fail; " +
	"held retries are sent automatically after the provider recovers; until then, pause the claim_first types that can wait"

func TestStatus_PartialOutage(t *testing.T) {
	t.Parallel()
	const m = time.Minute
	synctest.Test(t, func(t *testing.T) {
		r := startQuietRun(t, quietOutage{})
		r.sendPattern("alert", ".r", 0, 21*m)
		r.sendPattern("alert", ".", 21*m, 29*m)
		r.sleepUntil(2 * m)
		r.submitFailing("alert", 2)
		w := watchStatus(t, r.node(0).engine)
		w.wantFor(15*m, "")
		w.wantFor(3*m, "", manyRequestsFail)
		w.wantFor(m, manyRequestsFail)
		if !r.reportsHeldRetries() {
			t.Error("the account's view omits the held retries")
		}
		w.wantFor(7*m, manyRequestsFail, "") // thirty sends take five minutes
		w.wantFor(m, "")
	})
}

func TestStatus_FewFailuresAreNoPartialOutage(t *testing.T) {
	t.Parallel()
	for name, pattern := range map[string]string{
		"recipients who always fail": "......x",
		"one request in twenty":      "...................r",
		"some of both":               "............x............r",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				period := testkit.Size(22*time.Minute, 2*time.Hour)
				r := startQuietRun(t, quietOutage{})
				r.sendPattern("alert", pattern, 0, period)
				r.submitFailing("alert", 2)
				watchStatus(t, r.node(0).engine).wantFor(period, "")
			})
		})
	}
}

func TestPartialOutage_RandomFailures(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	const m = time.Minute
	// A capped message whose third request fails waits for its retry counter, whose window is an hour.
	for typ, delay := range map[string]time.Duration{"alert": 21 * m, "capped": 65 * m} {
		t.Run(typ, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, quietCase{
				quietOutage: quietOutage{
					phases:  []faultPhase{{until: 20 * m, result: result500, percent: 50}},
					traffic: []messageStream{sendEvery(typ, 10*time.Second, 0, 25*m)},
				},
				want: map[string]arrivalLimits{typ: {0, delay}},
			}.check)
		})
	}
}
