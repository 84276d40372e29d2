package api

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

type fakePauser struct {
	calls.Backend
	list    []notifier.Pause
	err     error
	by, why string // of the last Resume
	// conflict is the result of PrepareResume.
	conflict error
	// ended is the result of PausesEnded, and since is its last argument.
	ended []notifier.Pause
	since time.Time
}

func (b *fakePauser) Pause(p notifier.Pause) (notifier.Pause, error) {
	if b.err != nil {
		return notifier.Pause{}, b.err
	}
	for i := range b.list {
		if old := b.list[i]; old.Type == p.Type && old.Channel == p.Channel && old.Account == p.Account && old.Tenant == p.Tenant {
			return b.list[i], nil
		}
	}
	p.ID = notifier.PauseID(notifier.ID{15: byte(len(b.list) + 1)})
	p.Since = time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)
	b.list = append(b.list, p)
	return p, nil
}

func (b *fakePauser) PrepareResume(_ context.Context, _ string, force bool) error {
	if force {
		return nil
	}
	return b.conflict
}

func (b *fakePauser) Resume(id, by, why string) (notifier.Pause, error) {
	b.by, b.why = by, why
	for _, p := range b.list {
		if p.ID == id {
			return p, b.err
		}
	}
	return notifier.Pause{}, &notifier.Error{Code: notifier.CodeNotFound, Message: "there is no such pause"}
}

func (b *fakePauser) Pauses(context.Context) ([]notifier.Pause, error) { return b.list, b.err }

func (b *fakePauser) PausesEnded(_ context.Context, since time.Time) ([]notifier.Pause, error) {
	b.since = since
	return b.ended, b.err
}

func newPauseAPI(change ...func(*Config)) (*testAPI, *fakePauser) {
	b := &fakePauser{}
	return newTestAPI(append(change, func(c *Config) {
		b.Backend = c.Backend
		c.Backend = b
	})...), b
}

func mustDecodePause(t *testing.T, status int, body []byte) notifier.Pause {
	t.Helper()
	var p notifier.Pause
	if err := json.Unmarshal(body, &p); err != nil || status != http.StatusOK {
		t.Fatalf("got status %d, %s (%v), want a pause", status, body, err)
	}
	return p
}

func TestPauses_CreateListResume(t *testing.T) {
	t.Parallel()
	s, fake := newPauseAPI()
	if got := s.doRequest("GET", "/v1/pauses", ""); got.Code != http.StatusOK || got.Body.String() != `{"pauses":[]}` {
		t.Errorf("got %d %s, want an empty list", got.Code, got.Body)
	}
	body := `{"type":"digest","channel":"email","account":"main","tenant":"default","until":"2030-01-02T03:04:05Z","why":"too many"}`
	w := s.doRequest("POST", "/v1/pauses", body)
	p := mustDecodePause(t, w.Code, w.Body.Bytes())
	want := notifier.Pause{ID: p.ID, Type: "digest", Channel: "email", Account: "main", Tenant: "default", Cause: notifier.PauseOperator,
		Why: "too many", By: "loopback", Since: p.Since, Until: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)}
	if diff := cmp.Diff(want, p); diff != "" {
		t.Errorf("pause (-want +got):\n%s", diff)
	}
	if at := w.Header().Get("Location"); at != "/v1/pauses/"+p.ID {
		t.Errorf("got the location %q", at)
	}
	again := s.doRequest("POST", "/v1/pauses", body)
	if again.Body.String() != w.Body.String() {
		t.Errorf("the same again: got %s, want %s", again.Body, w.Body)
	}
	if got := s.doRequest("GET", "/v1/pauses", "").Body.String(); got != `{"pauses":[`+w.Body.String()+`]}` {
		t.Errorf("got %s, want the pause alone", got)
	}
	for range 2 {
		w = s.doRequest("DELETE", "/v1/pauses/"+p.ID+"?why="+url.QueryEscape("all is well"), "")
		if diff := cmp.Diff(want, mustDecodePause(t, w.Code, w.Body.Bytes())); diff != "" {
			t.Errorf("resumed (-want +got):\n%s", diff)
		}
	}
	if fake.by != "loopback" || fake.why != "all is well" {
		t.Errorf("resumed by %q because %q", fake.by, fake.why)
	}
}

func TestPauses_ResumeByForce(t *testing.T) {
	t.Parallel()
	s, b := newPauseAPI()
	b.list = []notifier.Pause{{ID: "pau_1", Cause: notifier.PauseRewound}}
	b.conflict = &notifier.Error{Code: notifier.CodeStateConflict, Field: "force", Message: "another copy is running"}
	for _, query := range []string{"", "?force=false"} {
		wantProblem(t, s.doRequest("DELETE", "/v1/pauses/pau_1"+query, ""), 409, notifier.CodeStateConflict, "force")
	}
	wantProblem(t, s.doRequest("DELETE", "/v1/pauses/pau_1?force=perhaps", ""), 400, notifier.CodeInvalid, "force")
	if b.by != "" {
		t.Fatal("a rejected request ended the pause")
	}
	w := s.doRequest("DELETE", "/v1/pauses/pau_1?force=true", "")
	mustDecodePause(t, w.Code, w.Body.Bytes())
}

func TestPauses_Ended(t *testing.T) {
	t.Parallel()
	s, b := newPauseAPI()
	b.ended = []notifier.Pause{{ID: "pau_1", Type: "digest", Cause: notifier.PauseOperator, EndedAt: time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC), EndedBy: "ann", EndedWhy: "mended"}}
	w := s.doRequest("GET", "/v1/pauses?ended=true", "")
	for _, want := range []string{`"ended_at":"2026-12-01T10:00:00Z"`, `"ended_by":"ann"`, `"ended_why":"mended"`} {
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("got %s, want %s in it", w.Body, want)
		}
	}
	if ago := time.Since(b.since); ago < 29*24*time.Hour {
		t.Errorf("listed the last %v, want 30 days", ago)
	}
	if w := s.doRequest("GET", "/v1/pauses?ended=false", ""); strings.Contains(w.Body.String(), "ended") {
		t.Errorf("got %s, want only active pauses", w.Body)
	}
	wantProblem(t, s.doRequest("GET", "/v1/pauses?ended=perhaps", ""), 400, notifier.CodeInvalid, "ended")
}

func TestPauses_Rejected(t *testing.T) {
	t.Parallel()
	s, fake := newPauseAPI()
	id := notifier.PauseID(notifier.ID{15: 9})
	for _, tc := range []struct {
		method, path, body string
		status             int
		code               notifier.Code
		field              string
	}{
		{"POST", "/v1/pauses", `{"type":"digest","fanout":"fan_1"}`, 400, notifier.CodeUnsupportedField, "fanout"},
		{"POST", "/v1/pauses", `{"type":"digest","order":"claim_first"}`, 400, notifier.CodeUnknownField, "order"},
		{"POST", "/v1/pauses", `{"type":"digest","cause":"ledger_rewound"}`, 400, notifier.CodeUnknownField, "cause"},
		{"POST", "/v1/pauses", `{"type":7}`, 400, notifier.CodeInvalid, "type"},
		{"POST", "/v1/pauses", `{"channel":["email"]}`, 400, notifier.CodeInvalid, "channel"},
		{"POST", "/v1/pauses", `{"type":"digest","until":"2h"}`, 400, notifier.CodeInvalid, "until"},
		{"POST", "/v1/pauses", `{"tenant":"shop"}`, 400, notifier.CodeInvalid, "tenant"},
		{"POST", "/v1/pauses", `{"type":"digest","why":"` + strings.Repeat("x", 1025) + `"}`, 400, notifier.CodeInvalid, "why"},
		{"POST", "/v1/pauses", `{"type":"digest","type":"digest"}`, 400, notifier.CodeInvalid, "type"},
		{"POST", "/v1/pauses", `{"type":"digest"} {}`, 400, notifier.CodeInvalid, "body"},
		{"POST", "/v1/pauses", `[]`, 400, notifier.CodeInvalid, "body"},
		{"POST", "/v1/pauses?type=digest", `{}`, 400, notifier.CodeUnknownField, "type"},
		{"GET", "/v1/pauses?all=1", "", 400, notifier.CodeUnknownField, "all"},
		{"DELETE", "/v1/pauses/" + id, "", 404, notifier.CodeNotFound, "id"},
		{"DELETE", "/v1/pauses/" + id + "?because=1", "", 400, notifier.CodeUnknownField, "because"},
		{"DELETE", "/v1/pauses/" + id + "?why=%00", "", 400, notifier.CodeInvalid, "why"},
		{"DELETE", "/v1/pauses/" + id + "/x", "", 404, notifier.CodeNotFound, "path"},
		{"DELETE", "/v1/pauses", "", 405, notifier.CodeInvalid, "method"},
		{"GET", "/v1/pauses/" + id, "", 405, notifier.CodeInvalid, "method"},
	} {
		wantProblem(t, s.doRequest(tc.method, tc.path, tc.body), tc.status, tc.code, tc.field)
	}
	wantProblem(t, s.doRequest("POST", "/v1/pauses", `{"type":"digest"}`, "Content-Type", "text/plain"), 415, notifier.CodeUnsupportedMediaType, "Content-Type")
	if len(fake.list) != 0 {
		t.Errorf("a rejected request stored %+v", fake.list)
	}
	fake.err = &notifier.Error{Code: notifier.CodeUnknownType, Field: "type", Message: "there are a, b"}
	if p := wantProblem(t, s.doRequest("POST", "/v1/pauses", `{"type":"digest"}`), 400, notifier.CodeUnknownType, "type"); p.Detail != "there are a, b" {
		t.Errorf("got %q, want the available types", p.Detail)
	}
	fake.err = errors.New("disk I/O error")
	wantProblem(t, s.doRequest("GET", "/v1/pauses", ""), 500, notifier.CodeInternal, "")
}

func TestPauses_Scopes(t *testing.T) {
	t.Parallel()
	s, fake := newPauseAPI(withKeys, func(c *Config) {
		c.Ring = calls.NewKeyring(append(testKeys(), secretKey("some", "shop", []calls.Scope{calls.ScopeOperate}, "order_*")))
	})
	mail := createPauseWithKey(t, s, "operate", `{"channel":"email"}`)
	if mail.By != "operate" {
		t.Errorf("created by %q, want the API key's name", mail.By)
	}
	for _, tc := range []struct {
		key, method, path, body string
		status                  int
		field                   string
	}{
		{"all", "GET", "/v1/pauses", "", 403, "Authorization"},
		{"all", "POST", "/v1/pauses", `{"type":"order_shipped"}`, 403, "Authorization"},
		{"send", "DELETE", pausePath + mail.ID, "", 403, "Authorization"},
		{"some", "POST", "/v1/pauses", `{"type":"login_code"}`, 403, "type"},
		{"some", "POST", "/v1/pauses", `{"channel":"email"}`, 403, "type"},
		{"some", "DELETE", pausePath + mail.ID, "", 403, "type"},
	} {
		wantProblem(t, s.doRequest(tc.method, tc.path, tc.body, bearerHeader(tc.key)...), tc.status, notifier.CodeForbidden, tc.field)
	}
	wantProblem(t, s.doRequest("GET", "/v1/pauses", ""), 401, notifier.CodeUnauthenticated, "Authorization")
	if fake.by != "" {
		t.Error("a pause was resumed by a key that may not")
	}
	own := createPauseWithKey(t, s, "some", `{"type":"order_shipped"}`)
	if w := s.doRequest("DELETE", pausePath+own.ID, "", bearerHeader("some")...); w.Code != http.StatusOK || fake.by != "some" {
		t.Errorf("got %d, resumed by %q: %s", w.Code, fake.by, w.Body)
	}
	wantProblem(t, newTestAPI().doRequest("GET", "/v1/pauses", "", "Host", "example.com"),
		403, notifier.CodeForbidden, "Host")
}

func TestPauses_Tenant(t *testing.T) {
	t.Parallel()
	s, fake := newPauseAPI(withKeys)
	// The API key belongs to shop, but can pause any tenant.
	for _, tenant := range []string{"shop", "bank"} {
		if p := createPauseWithKey(t, s, "operate", `{"tenant":"`+tenant+`"}`); p.Tenant != tenant {
			t.Errorf("got a pause of %q, want %q", p.Tenant, tenant)
		}
	}
	for _, tenant := range []string{"shpo", "default"} {
		p := wantProblem(t, s.doRequest("POST", "/v1/pauses", `{"tenant":"`+tenant+`"}`, bearerHeader("operate")...), 400, notifier.CodeInvalid, "tenant")
		if !strings.HasSuffix(p.Detail, "known tenants: bank, shop") {
			t.Errorf("%s: got %q, want the tenants that there are", tenant, p.Detail)
		}
	}
	if len(fake.list) != 2 {
		t.Errorf("got %d pauses, want 2", len(fake.list))
	}
}

func createPauseWithKey(t *testing.T, s *testAPI, key, body string) notifier.Pause {
	t.Helper()
	w := s.doRequest("POST", "/v1/pauses", body, bearerHeader(key)...)
	return mustDecodePause(t, w.Code, w.Body.Bytes())
}
