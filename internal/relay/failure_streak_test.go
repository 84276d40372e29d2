package relay

import (
	"context"
	"crypto/rand"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
)

const (
	movedToEU     = `{"status":421,"code":"wrong_region","field":"home","home":"eu"}`
	ledgerOutage  = `{"status":503,"code":"ledger_unavailable"}`
	distantSendAt = `{"status":400,"code":"invalid","field":"send_at","detail":"send_at must be at most 400 days in the future"}`
)

// streakCase describes how the records with the key "bad" fail.
type streakCase struct {
	// problem is the default server's error, and problemInEU that of the region "eu".
	problem, problemInEU string
	// edit changes each of the records.
	edit func(*record)
	// fault replaces the default server.
	fault transportFunc
}

// streakFixture is a relay in virtual time whose batches the test supplies.
type streakFixture struct {
	streakCase
	t     *testing.T
	relay *Relay
}

func runStreakCase(t *testing.T, name string, tc streakCase, test func(*streakFixture)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			servers := map[string]*stubServer{"default.invalid": newUnstartedStubServer(t), "eu.invalid": newUnstartedStubServer(t)}
			servers["default.invalid"].setError("bad", tc.problem)
			servers["eu.invalid"].setError("bad", tc.problemInEU)
			transport := serveInMemory(func(w http.ResponseWriter, r *http.Request) { servers[r.Host].ServeHTTP(w, r) })
			if tc.fault != nil {
				transport = tc.fault
			}
			c, err := client.New(client.Config{
				URL:        "http://default.invalid",
				Regions:    map[string]client.Region{"eu": {URL: "http://eu.invalid"}},
				HTTPClient: &http.Client{Transport: transport},
				Retry:      func(error, time.Duration) bool { return false },
			})
			check(t, err)
			r := New(new(memorySource), c, Config{MaxAge: time.Hour, Regions: []string{"eu"}}, discardLogger())
			test(&streakFixture{streakCase: tc, t: t, relay: r})
		})
	})
}

func newRecord(key string) record {
	return record{origin: rand.Text(), body: []byte(bodyWithKey(key)), created: time.Now()}
}

func withBody(body string) func(*record) { return func(r *record) { r.body = []byte(body) } }

// forwardBad forwards n bad records, each after a pause.
func (f *streakFixture) forwardBad(n int, pause time.Duration) {
	for range n {
		time.Sleep(pause)
		r := newRecord("bad")
		if f.edit != nil {
			f.edit(&r)
		}
		f.relay.forwardRecords(f.t.Context(), []record{r})
	}
}

func (f *streakFixture) forwardGood() {
	f.relay.forwardRecords(f.t.Context(), []record{newRecord("good")})
}

func (f *streakFixture) wantAlarm(want bool) {
	f.t.Helper()
	status := get(f.relay, "/statusz")
	if got := status.Code == http.StatusFailedDependency && strings.Contains(status.Body.String(), recordsProblem); got != want {
		f.t.Fatalf("/statusz: got %d %q, want alarm = %t", status.Code, status.Body, want)
	}
	wantMetric := "\nnotifier_relay_records_up 1\n"
	if want {
		wantMetric = "\nnotifier_relay_records_up 0\n"
	}
	if !strings.Contains(get(f.relay, "/metrics").Body.String(), wantMetric) {
		f.t.Errorf("/metrics lacks %q", wantMetric)
	}
	if code := get(f.relay, "/healthz").Code; code != http.StatusOK {
		f.t.Errorf("/healthz: got %d, want 200", code)
	}
}

func TestFailureStreak_IsReportedUntilARecordIsAccepted(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]streakCase{
		"missing variable":       {problem: "data_missing"},
		"expiry at the epoch":    {problem: "invalid", edit: withBody(`{"key":"bad","expires_at":"1970-01-01T00:00:00.000Z"}`)},
		"unknown type":           {problem: "unknown_type"},
		"invalid created_at":     {problem: `{"status":400,"code":"invalid","field":"created_at"}`},
		"too early for a broker": {problem: distantSendAt},
		"unlisted home":          {problem: `{"status":421,"code":"wrong_region","field":"home","home":"us"}`},
		"rejection at home":      {problem: movedToEU, problemInEU: "unknown_type"},
		"ledger outage at home":  {problem: movedToEU, problemInEU: ledgerOutage},
		"no idempotency key":     {edit: withBody(`{}`)},
		"no timestamp":           {edit: func(r *record) { r.created = time.UnixMilli(-1) }},
		"firewall":               {edit: withBody(bodyWithKey(blockedPrefix + "403"))},
	} {
		runStreakCase(t, name, tc, func(f *streakFixture) {
			f.forwardBad(9, time.Minute)
			f.wantAlarm(false)
			f.forwardBad(1, time.Minute)
			f.wantAlarm(true)
			f.forwardBad(30, time.Minute)
			f.wantAlarm(true)
			f.forwardGood()
			f.wantAlarm(false)
		})
	}
}

func TestFailureStreak_IgnoresOtherFailures(t *testing.T) {
	t.Parallel()
	const throttled = `{"status":429,"code":"rate_limited"}`
	for name, tc := range map[string]streakCase{
		"retries":            {problem: "unknown_type", edit: func(r *record) { r.retried = true }},
		"same record":        {problem: "invalid", edit: func(r *record) { r.origin = "1" }},
		"backlog":            {problem: "invalid", edit: func(r *record) { r.created = r.created.Add(-30 * time.Minute) }},
		"held rows":          {problem: distantSendAt, edit: func(r *record) { r.holdable = true }},
		"past expires_at":    {problem: "invalid", edit: withBody(`{"key":"bad","expires_at":"2000-01-01T00:00:01Z"}`)},
		"past expires_after": {problem: `{"status":400,"code":"invalid","field":"created_at","detail":"the message expired at 9:00"}`},
		"reused key":         {problem: "key_reused"},
		"rate limit":         {problem: throttled},
		"rate limit at home": {problem: movedToEU, problemInEU: throttled},
		"ledger outage":      {problem: ledgerOutage},
		"stopped server":     {fault: refuseConnection},
	} {
		runStreakCase(t, name, tc, func(f *streakFixture) {
			f.forwardBad(20, time.Minute)
			f.wantAlarm(false)

			// Nor do these failures interrupt a streak.
			f.edit = withBody(`{}`)
			f.forwardBad(9, 10*time.Second)
			f.edit = tc.edit
			f.forwardBad(1, time.Second)
			f.edit = withBody(`{}`)
			f.forwardBad(1, 10*time.Second)
			f.wantAlarm(true)
		})
	}
}

func TestFailureStreak_Limits(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]func(*streakFixture){
		"busy producer": func(f *streakFixture) {
			f.forwardBad(34, time.Second)
			f.wantAlarm(false)
			f.forwardBad(1, time.Second)
			f.wantAlarm(true)
		},
		"hourly producer": func(f *streakFixture) {
			f.forwardBad(10, time.Hour)
			f.wantAlarm(true)
		},
		"burst and a few later records": func(f *streakFixture) {
			f.forwardBad(100, 290*time.Millisecond)
			f.wantAlarm(false)
			f.forwardBad(4, time.Hour)
			f.wantAlarm(false)
		},
		"one good record in ten": func(f *streakFixture) {
			for range 3 {
				f.forwardBad(9, time.Minute)
				f.wantAlarm(false)
				f.forwardGood()
			}
		},
		"only retries follow": func(f *streakFixture) {
			f.forwardBad(10, time.Minute)
			f.edit = func(r *record) { r.retried = true }
			f.forwardBad(1, 15*time.Minute-time.Second)
			f.wantAlarm(true)
			time.Sleep(time.Second)
			f.wantAlarm(false)
		},
		"after an alarm has timed out": func(f *streakFixture) {
			f.forwardBad(10, time.Minute)
			time.Sleep(time.Hour)
			f.forwardBad(9, time.Minute)
			f.wantAlarm(false)
			f.forwardBad(1, time.Minute)
			f.wantAlarm(true)
		},
	} {
		runStreakCase(t, name, streakCase{problem: "unknown_type"}, test)
	}
}

// The default server works, and redirects the tenant's records to a home that is down.
func TestOutage_OfTheHomeThatA421Names(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]transportFunc{
		"wrong API key":      respondWith(http.StatusUnauthorized, ""),
		"maintenance page":   respondWith(http.StatusServiceUnavailable, "5"),
		"refused connection": refuseConnection,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := startOutageFixture(t, "eu.invalid", fault)
				f.server.setError("moved", movedToEU)
				f.failing.Store(true)
				f.source.publish(bodyWithKey("moved"))
				f.wantAlarmFor(29*time.Second, false)
				time.Sleep(2 * time.Second)
				for range 12 {
					f.source.publish(bodyWithKey("moved"))
					f.wantAlarmFor(10*time.Second, true)
				}

				f.source.takeAll()
				f.failing.Store(false)
				time.Sleep(4 * time.Second)
				f.wantAlarmFor(time.Minute, false)
			})
		})
	}
}

func TestRelay_NamesTheHomeThatFailed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := startOutageFixture(t, "eu.invalid", respondWith(http.StatusBadGateway, ""))
		f.server.setError("moved", movedToEU)
		f.failing.Store(true)
		got, _ := f.relay.forwardRecords(t.Context(), []record{newRecord("local"), newRecord("moved")})
		if got[0].state != accepted || got[1].state != pending || !strings.HasPrefix(got[1].reason, "home region eu: ") {
			t.Errorf("got %+v, want one accepted record, and one that waits for eu", got)
		}
	})
}

func TestSource_MarksRetries(t *testing.T) {
	t.Parallel()
	relaytest.Each(t, func(t *testing.T, queue relaytest.Source) {
		queue.Publish(bodyWithKey("a"))
		// A new NATS consumer has the default ack wait, so a busy machine causes no redelivery.
		source, err := Open(t.Context(), queue.Rewind(), discardLogger())
		check(t, err)
		defer source.Close()
		var retried []bool
		forward := func(records []record) (verdicts []verdict) {
			for _, r := range records {
				retried = append(retried, r.retried)
				verdicts = append(verdicts, verdict{state: pending, reason: "unknown_type", delay: time.Millisecond})
			}
			return verdicts
		}
		testkit.Eventually(t, "the record is marked as retried", func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), batchTimeout)
			defer cancel()
			return source.processBatch(ctx, forward) == nil && slices.Contains(retried, true)
		})
		if retried[0] {
			t.Error("the first attempt is marked as a retry")
		}
	})
}
