package relay

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/client"
)

// memorySource is a source for tests in virtual time. It redelivers pending records in every batch.
type memorySource struct {
	mu      sync.Mutex
	records []record
}

func (s *memorySource) publish(body string) {
	s.add(record{origin: rand.Text(), body: []byte(body), created: time.Now()})
}

func (s *memorySource) add(r record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.records = append(s.records, r)
}

// takeAll removes the records, as another relay would.
func (s *memorySource) takeAll() []record {
	s.mu.Lock()
	defer s.mu.Unlock()
	records := s.records
	s.records = nil
	return records
}

func (s *memorySource) processBatch(ctx context.Context, forward forwardFunc) error {
	sleep(ctx, idleWait)
	records := s.takeAll()
	if len(records) == 0 {
		return nil
	}
	verdicts := forward(records)
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, v := range verdicts {
		if v.state == pending {
			records[i].retried = true
			s.records = append(s.records, records[i])
		}
	}
	return nil
}

func (s *memorySource) countLag(context.Context) (int64, error) { return 0, nil }

func (s *memorySource) takeDeleted() int64 { return 0 }

func (s *memorySource) Close() {}

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func serveInMemory(h http.HandlerFunc) transportFunc {
	return func(r *http.Request) (*http.Response, error) {
		w := httptest.NewRecorder()
		h(w, r)
		return w.Result(), nil
	}
}

func respondWith(status int, retryAfter string) transportFunc {
	return serveInMemory(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", retryAfter)
		w.WriteHeader(status)
	})
}

func refuseConnection(*http.Request) (*http.Response, error) {
	return nil, errors.New("connection refused")
}

// outageFixture is a running relay in virtual time, with a default server and one in the region "eu".
type outageFixture struct {
	t      *testing.T
	relay  *Relay
	source *memorySource
	server *stubServer
	// failing is true while fault handles the requests to one of the servers.
	failing atomic.Bool
}

func startOutageFixture(t *testing.T, host string, fault transportFunc) *outageFixture {
	f := &outageFixture{t: t, source: new(memorySource), server: newUnstartedStubServer(t)}
	transport := transportFunc(func(r *http.Request) (*http.Response, error) {
		if f.failing.Load() && r.Host == host {
			return fault(r)
		}
		return serveInMemory(f.server.ServeHTTP)(r)
	})
	c, err := client.New(client.Config{
		URL:        "http://default.invalid",
		Regions:    map[string]client.Region{"eu": {URL: "http://eu.invalid"}},
		HTTPClient: &http.Client{Transport: transport},
		Retry:      func(error, time.Duration) bool { return false },
	})
	check(t, err)
	f.relay = New(f.source, c, Config{MaxAge: time.Hour, Regions: []string{"eu"}}, discardLogger())
	runRelay(t, f.relay)
	return f
}

// wantAlarmFor checks every second for d whether /statusz and the metric report an outage. The source must stay healthy.
func (f *outageFixture) wantAlarmFor(d time.Duration, alarm bool) {
	f.t.Helper()
	wantCode, wantBody, wantMetric := http.StatusOK, "ok\n", "notifier_relay_server_up 1"
	if alarm {
		wantCode, wantBody, wantMetric = http.StatusFailedDependency, serverProblem+"\n", "notifier_relay_server_up 0"
	}
	for start := time.Now(); time.Since(start) < d; time.Sleep(time.Second) {
		if got := get(f.relay, "/statusz"); got.Code != wantCode || got.Body.String() != wantBody {
			f.t.Fatalf("after %s: got %d %q, want %d %q", time.Since(start), got.Code, got.Body, wantCode, wantBody)
		}
	}
	metrics := get(f.relay, "/metrics").Body.String()
	if !strings.Contains(metrics, wantMetric) || !strings.Contains(metrics, "notifier_relay_source_up 1") {
		f.t.Errorf("want %s and a healthy source in:\n%s", wantMetric, metrics)
	}
	if code := get(f.relay, "/healthz").Code; code != http.StatusOK {
		f.t.Errorf("/healthz: got %d, want 200", code)
	}
}

func (f *outageFixture) wantAccepted(key string) {
	f.t.Helper()
	if _, n := f.server.countAttempts(key); n != 1 {
		f.t.Errorf("%s was accepted %d times, want once", key, n)
	}
}

func TestOutage_IsReportedUntilTheServerRecovers(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]transportFunc{
		"revoked API key":    respondWith(http.StatusUnauthorized, ""),
		"firewall":           respondWith(http.StatusForbidden, ""),
		"sign-in page":       respondWith(http.StatusOK, ""),
		"maintenance page":   respondWith(http.StatusServiceUnavailable, "3600"),
		"refused connection": refuseConnection,
		"no response": func(r *http.Request) (*http.Response, error) {
			<-r.Context().Done()
			return nil, r.Context().Err()
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := startOutageFixture(t, "default.invalid", fault)
				f.failing.Store(true)
				f.source.publish(bodyWithKey("a"))
				f.wantAlarmFor(29*time.Second, false)
				time.Sleep(2 * time.Second)
				f.wantAlarmFor(10*time.Minute, true)

				f.failing.Store(false)
				time.Sleep(61 * time.Second)
				f.wantAccepted("a")
				f.wantAlarmFor(time.Minute, false)
			})
		})
	}
}

func TestOutage_EndsAfterAnotherRelayTookTheRecords(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := startOutageFixture(t, "default.invalid", refuseConnection)
		f.failing.Store(true)
		f.source.publish(bodyWithKey("a"))
		time.Sleep(time.Minute)
		synctest.Wait()
		f.source.takeAll()
		f.wantAlarmFor(time.Minute, true)

		f.failing.Store(false)
		time.Sleep(4 * time.Second)
		f.wantAlarmFor(time.Minute, false)
		f.server.wantNoAttempt("a")
	})
}

func TestOutage_RestartsDoNotAddUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := startOutageFixture(t, "default.invalid", refuseConnection)
		for i := range 5 {
			key := fmt.Sprint(i)
			f.failing.Store(true)
			f.source.publish(bodyWithKey(key))
			f.wantAlarmFor(25*time.Second, false)
			f.failing.Store(false)
			f.wantAlarmFor(2*time.Second, false)
			f.wantAccepted(key)
		}
	})
}

func TestOutage_WaitingRecordIsNoOutage(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"unknown", "throttled", blockedPrefix + "403"} {
		t.Run(key, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := startOutageFixture(t, "", nil)
				f.server.setError("unknown", "unknown_type")
				f.server.setError("throttled", `{"status":429,"code":"rate_limited","retry_after":50}`)
				f.source.publish(bodyWithKey(key))
				f.wantAlarmFor(2*time.Minute, false)
			})
		})
	}
}

func TestOutage_WorkingRegionDoesNotHideAnother(t *testing.T) {
	t.Parallel()
	for host, home := range map[string]string{"eu.invalid": "eu", "default.invalid": "unlisted"} {
		t.Run(host, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := startOutageFixture(t, host, refuseConnection)
				f.failing.Store(true)
				f.source.publish(`{"key":"waiting","home":"` + home + `"}`)
				time.Sleep(time.Minute)
				for range 10 {
					f.source.publish(`{"key":"eu","home":"eu"}`)
					f.source.publish(bodyWithKey("default"))
					f.wantAlarmFor(2*time.Second, true)
				}
				f.failing.Store(false)
				time.Sleep(2 * time.Second)
				f.wantAlarmFor(time.Minute, false)
				f.wantAccepted("waiting")
			})
		})
	}
}

func TestOutage_OneAcceptedRecordEndsIt(t *testing.T) {
	t.Parallel()
	accepted := &message{}
	failed := &message{result: client.Result{Err: errors.New("timeout")}}
	for name, batch := range map[string][]*message{
		"accepted first": {accepted, failed},
		"accepted last":  {failed, accepted},
	} {
		r := new(Relay)
		r.recordOutages(batch, time.Now().Add(-outageGrace))
		if r.outages.exceedGrace() {
			t.Errorf("%s: got an outage although the server accepted a record", name)
		}
	}
}

func TestOutage_HangingProbeDoesNotDelayRecovery(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var hanging atomic.Bool
		probed := make(chan struct{})
		f := startOutageFixture(t, "default.invalid", func(r *http.Request) (*http.Response, error) {
			if !hanging.CompareAndSwap(true, false) {
				return refuseConnection(r)
			}
			close(probed)
			<-r.Context().Done()
			return nil, r.Context().Err()
		})
		f.failing.Store(true)
		f.source.publish(bodyWithKey("a"))
		time.Sleep(time.Minute)
		synctest.Wait()
		f.source.takeAll()
		hanging.Store(true)
		<-probed

		f.failing.Store(false)
		time.Sleep(probeTimeout + probeInterval + time.Second)
		f.wantAlarmFor(time.Minute, false)
	})
}

func TestOutage_SlowServerEndsIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var f *outageFixture
		f = startOutageFixture(t, "default.invalid", func(r *http.Request) (*http.Response, error) {
			sleep(r.Context(), 15*time.Second)
			if r.Context().Err() != nil {
				return nil, r.Context().Err()
			}
			return serveInMemory(f.server.ServeHTTP)(r)
		})
		f.failing.Store(true)
		f.relay.outages.begin("", time.Now())
		f.wantAlarmFor(time.Minute, false)
	})
}

func TestRelay_LogsIgnoredChanges(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ result, wantFields string }{
		"exact replay":      {`"replayed":true`, ""},
		"later timestamp":   {`"replayed":true,"ignored":["expires_at"]`, ""},
		"first acceptance":  {`"ignored":["to.sms"]`, ""},
		"corrected address": {`"replayed":true,"ignored":["expires_at","to"]`, "fields=[to]"},
	} {
		server := serveInMemory(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"results":[{"id":"ntf_06h2vpm4j1o01719i8kufcr8u0",%s}]}`, tc.result)
		})
		c, err := client.New(client.Config{URL: "http://default.invalid", HTTPClient: &http.Client{Transport: server}})
		check(t, err)
		var log bytes.Buffer
		source := new(memorySource)
		source.publish(bodyWithKey("a"))
		r := New(source, c, Config{MaxAge: time.Hour}, slog.New(slog.NewTextHandler(&log, nil)))
		verdicts, _ := r.forwardRecords(t.Context(), source.takeAll())
		if verdicts[0].state != accepted || (log.Len() > 0) != (tc.wantFields != "") || !strings.Contains(log.String(), tc.wantFields) {
			t.Errorf("%s: got %s and the log %q, want accepted and %q", name, verdicts[0].state, &log, tc.wantFields)
		}
	}
}
