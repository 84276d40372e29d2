package outages

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// always500 is a number of failures that no message outlasts.
const always500 = 100

// sendPattern submits a message of a type every ten seconds, for the given period and in the background. Each character of
// the repeating pattern is a message that is sent at once ("."), is sent by its first retry ("r"), or always fails ("x").
func sendPattern(r *deliverytest.QuietRun, typ, pattern string, from, until time.Duration) {
	const every = 10 * time.Second
	var sender sync.WaitGroup
	r.T.Cleanup(sender.Wait)
	sender.Go(func() {
		for i := range int((until - from) / every) {
			r.SleepUntil(from + time.Duration(i)*every)
			if r.T.Context().Err() != nil {
				return
			}
			failures := map[byte]int{'r': 1, 'x': always500}[pattern[i%len(pattern)]]
			r.SubmitFailing(typ+"/traffic", failures)
		}
	})
}

// wantArrival checks when the only message of a stream arrived, and how many requests that took.
func wantArrival(r *deliverytest.QuietRun, name string, from, until time.Duration, requests int) {
	r.T.Helper()
	r.Mu.Lock()
	defer r.Mu.Unlock()
	for _, m := range r.Messages {
		if m.Name != name {
			continue
		}
		at := m.ArrivedAt.Sub(r.Start)
		if at < from || at > until || m.Requests != requests {
			r.T.Errorf("%s arrived after %s with %d requests, want %s to %s and %d", name, at, m.Requests, from, until, requests)
		}
		return
	}
	r.T.Errorf("%s was not submitted", name)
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
		policies := deliverytest.QuietPolicies(t)
		for _, tc := range cases {
			policies[tc.typ] = "data: {n: {required: true}}\nchannels: [{channel: sms, account: main}]\norder: send_first\n" + tc.policy + "\n"
		}
		r := deliverytest.StartQuietRun(t, deliverytest.QuietOutage{Policies: policies})
		sendPattern(r, "alert", ".r.", 0, outage)
		sendPattern(r, "alert", ".", outage, outage+9*m)
		for i, tc := range cases {
			r.SleepUntil(2*m + time.Duration(i)*10*time.Second)
			r.SubmitFailing(tc.typ, 2)
		}
		r.SleepUntil(outage + 9*m)
		for _, tc := range cases {
			wantArrival(r, tc.typ, tc.from, tc.until, 3)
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
	for name, test := range map[string]func(r *deliverytest.QuietRun){
		"a quarter of the lifetime": func(r *deliverytest.QuietRun) {
			sendPattern(r, "alert", ".r.", 0, 40*m)
			r.SleepUntil(2 * m)
			r.SubmitFailing("two_hours", 2)
			r.SleepUntil(40 * m)
			wantArrival(r, "two_hours", 32*m, 37*m, 3)
		},
		"scheduled": func(r *deliverytest.QuietRun) {
			r.SubmitFailing("two_hours", 2, func(req *notifier.Request) { req.SendAt = r.Start.Add(time.Hour) })
			sendPattern(r, "alert", ".r.", 58*m, 98*m)
			r.SleepUntil(98 * m)
			wantArrival(r, "two_hours", 90*m, 95*m, 3)
		},
		"redriven": func(r *deliverytest.QuietRun) {
			sendPattern(r, "alert", ".", 0, 5*m)
			id := r.SubmitFailing("limited", 5)
			sendPattern(r, "alert", ".r.", 38*m, 70*m)
			r.SleepUntil(40 * m)
			if _, _, err := r.Node(0).Redrive(r.Node(0).ReadStored(id).ID); err != nil {
				r.T.Fatal(err)
			}
			r.SleepUntil(70 * m)
			wantArrival(r, "limited", 60*m, 65*m, 6) // the redrive has 80 minutes
		},
		"keyed resend": func(r *deliverytest.QuietRun) {
			sendPattern(r, "keyed", ".r.", 0, 25*m)
			r.SleepUntil(2 * m)
			r.SubmitFailing("keyed", 2)
			r.SleepUntil(25 * m)
			wantArrival(r, "keyed", 17*m, 20*m, 3) // an hour before half of the key window has passed
		},
		"no further traffic": func(r *deliverytest.QuietRun) {
			sendPattern(r, "alert", ".r.", 0, 30*m)
			r.SleepUntil(2 * m)
			r.SubmitFailing("alert", 2)
			r.SleepUntil(55 * m)
			wantArrival(r, "alert", 30*m, 51*m, 3)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				policies := deliverytest.QuietPolicies(t)
				policies["two_hours"] = twoHours
				policies["limited"] = twoHours + "retry: {max_unknown: 3}\n"
				test(deliverytest.StartQuietRun(t, deliverytest.QuietOutage{Policies: policies, KeyWindow: 150 * m}))
			})
		})
	}
}

// Recipients who always fail keep up the failures of first attempts, but no retry succeeds.
func TestPartialOutage_FailingRecipientsProlongNoHold(t *testing.T) {
	t.Parallel()
	const m = time.Minute
	synctest.Test(t, func(t *testing.T) {
		r := deliverytest.StartQuietRun(t, deliverytest.QuietOutage{})
		sendPattern(r, "alert", "...x", 0, 10*m)
		r.SleepUntil(3 * m)
		r.SubmitFailing("alert", 1)
		r.SubmitFailing("alert/held", 2)
		r.SleepUntil(10 * m)
		wantArrival(r, "alert/held", 0, 8*m, 3)
	})
}

// The failures of retries belong to messages whose first attempts have already counted.
func TestPartialOutage_FailedRetriesAreNoSign(t *testing.T) {
	t.Parallel()
	const m = time.Minute
	synctest.Test(t, func(t *testing.T) {
		policies := deliverytest.QuietPolicies(t)
		policies["persistent"] = policies["alert"] + "retry: {initial: 2s, factor: 1, max_unknown: 8, max_attempts: 8}\n"
		r := deliverytest.StartQuietRun(t, deliverytest.QuietOutage{Policies: policies})
		sendPattern(r, "alert", ".", 0, 4*m)
		r.SleepUntil(15 * time.Second)
		r.SubmitFailing("persistent", 7)
		r.SleepUntil(35 * time.Second)
		r.SubmitFailing("persistent/sent by a retry", 1)
		r.SleepUntil(4 * m)
		wantArrival(r, "persistent", 0, 2*m+20*time.Second, 8)
	})
}

const manyRequestsFail = "Retries on sms are waiting, because many requests to a provider fail; " +
	"held retries are sent automatically after the provider recovers; until then, pause the claim_first types that can wait"

func TestStatus_PartialOutage(t *testing.T) {
	t.Parallel()
	const m = time.Minute
	synctest.Test(t, func(t *testing.T) {
		r := deliverytest.StartQuietRun(t, deliverytest.QuietOutage{})
		sendPattern(r, "alert", ".r", 0, 21*m)
		sendPattern(r, "alert", ".", 21*m, 29*m)
		r.SleepUntil(2 * m)
		r.SubmitFailing("alert", 2)
		w := watchStatus(t, r.Node(0).Engine)
		w.wantFor(15*m, "")
		w.wantFor(3*m, "", manyRequestsFail)
		w.wantFor(m, manyRequestsFail)
		if !r.ReportsHeldRetries() {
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
				r := deliverytest.StartQuietRun(t, deliverytest.QuietOutage{})
				sendPattern(r, "alert", pattern, 0, period)
				r.SubmitFailing("alert", 2)
				watchStatus(t, r.Node(0).Engine).wantFor(period, "")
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
			synctest.Test(t, deliverytest.QuietCase{
				QuietOutage: deliverytest.QuietOutage{
					Phases:  []deliverytest.FaultPhase{{Until: 20 * m, Result: deliverytest.Result500, Percent: 50}},
					Traffic: []deliverytest.MessageStream{deliverytest.SendEvery(typ, 10*time.Second, 0, 25*m)},
				},
				Want: map[string]deliverytest.ArrivalLimits{typ: {Lost: 0, Delay: delay}},
			}.Run)
		})
	}
}
