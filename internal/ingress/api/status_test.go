package api

import (
	"context"
	"errors"
	"net/http"
	"testing"

	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
)

type fakeMonitor struct {
	calls.Health
	kinds    []*status.Kind
	readyErr error
}

func (m fakeMonitor) CheckReady() error { return m.readyErr }

func (fakeMonitor) AwaitCheck(context.Context) {}

func (m fakeMonitor) Problems() (problems []status.Problem) {
	for _, kind := range m.kinds {
		problems = append(problems, status.New(kind, status.Subject{}))
	}
	return problems
}

func TestStatusz(t *testing.T) {
	t.Parallel()
	const unfinished = "The status check did not finish; see the server log\n"
	one, two := &status.Kind{Level: status.Critical, Summary: "one"}, &status.Kind{Level: status.Critical, Summary: "two"}
	secret := errors.New("secret path")
	for _, c := range []struct {
		name    string
		monitor fakeMonitor
		code    int
		body    string
	}{
		{"healthy", fakeMonitor{}, http.StatusOK, "ok\n"},
		{"a pause", fakeMonitor{kinds: []*status.Kind{status.Paused}}, http.StatusOK, "ok\n"},
		{"two problems", fakeMonitor{kinds: []*status.Kind{one, two}}, http.StatusFailedDependency, "one\ntwo\n"},
		{"no Redis", fakeMonitor{kinds: []*status.Kind{status.RedisDown}}, http.StatusFailedDependency,
			"Redis is unavailable, and some types are waiting for it (redis)\n"},
		{"not ready", fakeMonitor{kinds: []*status.Kind{one, status.CheckFailed}, readyErr: secret}, http.StatusFailedDependency,
			"Not accepting notifications: the server cannot accept notifications right now\n"},
		{"a failed check", fakeMonitor{kinds: []*status.Kind{status.CheckFailed}}, http.StatusServiceUnavailable, unfinished},
		{"a failed check with problems", fakeMonitor{kinds: []*status.Kind{one, two, status.CheckFailed}}, http.StatusFailedDependency, "one\ntwo\n" + unfinished},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newTestAPI(func(cfg *Config) { cfg.Health = c.monitor })
			if w := s.doRequest("GET", "/statusz", ""); w.Code != c.code || w.Body.String() != c.body {
				t.Errorf("GET: got %d %q, want %d %q", w.Code, w.Body, c.code, c.body)
			}
			if w := s.doRequest("HEAD", "/statusz", ""); w.Code != c.code {
				t.Errorf("HEAD: got %d, want %d", w.Code, c.code)
			}
			families, err := s.reg.Gather()
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range families {
				for _, m := range f.GetMetric() {
					if m.GetCounter().GetValue() > 0 {
						t.Errorf("a poll counts in %s", f.GetName())
					}
				}
			}
		})
	}
}
