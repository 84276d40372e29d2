package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

func batchItem(key, more string) string { return fmt.Sprintf(`{"key":%q,%s%s`, key, more, shipped[1:]) }

func batchOf(items ...string) string { return `{"notifications":[` + strings.Join(items, ",") + `]}` }

// postChunked posts a batch without Content-Length. Unlike doRequest, it skips validation against openapi.json.
func (s *testAPI) postChunked(body string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest("POST", "http://localhost/v1/batches", io.MultiReader(strings.NewReader(body))), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/json")
	s.ServeHTTP(w, r)
	return w
}

func wantResults(t *testing.T, w *httptest.ResponseRecorder, want ...string) {
	t.Helper()
	var response struct {
		Results []struct {
			Status int
			Error  problem
		}
	}
	if err := json.Unmarshal(w.Body.Bytes(), &response); err != nil || w.Code != http.StatusOK {
		t.Fatalf("got %d %s, %v", w.Code, w.Body, err)
	}
	var got []string
	for _, r := range response.Results {
		got = append(got, strings.TrimSpace(fmt.Sprintln(r.Status, r.Error.Code, r.Error.Field)))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBatch_ItemsAreIndependent(t *testing.T) {
	t.Parallel()
	s := newTestAPI()
	wantResults(t, s.doRequest("POST", "/v1/batches", "\ufeff"+batchOf(batchItem("a", ""), batchItem("a", `"locale":"fr",`), strings.Replace(batchItem("a", ""), "u_42", "u_43", 1))),
		"202", "200", "422 key_reused key")
	wantResults(t, s.postChunked(batchOf(shipped, "null", batchItem("b", `"typo":1,`), batchItem("c", `"key":"c",`), batchItem("d", "\"locale\":\"\xff\","),
		batchItem("e", strings.Repeat(" ", calls.MaxBody)), batchItem("f", ""))),
		"400 key_required key", "400 invalid body", "400 unknown_field typo", "400 invalid key", "400 invalid locale", "413 request_too_large body", "202")
	if len(s.byKey) != 2 {
		t.Errorf("stored %d notifications, want 2", len(s.byKey))
	}
}

func TestBatch_EqualKeysRunInOrder(t *testing.T) {
	t.Parallel()
	var items []string
	for i := range calls.MaxBatchItems {
		items = append(items, batchItem(fmt.Sprint(i/2), ""))
	}
	wantResults(t, newTestAPI().postChunked(batchOf(items...)), slices.Repeat([]string{"202", "200"}, len(items)/2)...)
}

func TestBatch_RejectedRequestStoresNothing(t *testing.T) {
	t.Parallel()
	one := batchOf(batchItem("a", ""))
	for name, c := range map[string]struct {
		body  string
		code  notifier.Code
		field string
	}{
		"empty":           {batchOf(), notifier.CodeInvalid, "notifications"},
		"no list":         {`{}`, notifier.CodeInvalid, "notifications"},
		"bare array":      {`[]`, notifier.CodeInvalid, "body"},
		"truncated":       {one[:len(one)-2], notifier.CodeInvalid, "body"},
		"two documents":   {one + one, notifier.CodeInvalid, "body"},
		"duplicate field": {one[:len(one)-1] + "," + one[1:], notifier.CodeInvalid, "notifications"},
		"unknown field":   {one[:len(one)-1] + `,"atomic":true}`, notifier.CodeUnknownField, "atomic"},
		"too many items":  {batchOf(slices.Repeat([]string{batchItem("a", "")}, calls.MaxBatchItems+1)...), notifier.CodeRequestTooLarge, "notifications"},
		"too many bytes":  {one + strings.Repeat(" ", calls.MaxBatchBytes+1-len(one)), notifier.CodeRequestTooLarge, "body"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTestAPI()
			status, _ := calls.StatusOf(c.code)
			wantProblem(t, s.postChunked(c.body), status, c.code, c.field)
			if len(s.byKey) > 0 {
				t.Errorf("stored %d notifications", len(s.byKey))
			}
		})
	}
}

func TestBatch_BodyBudget(t *testing.T) {
	t.Parallel()
	limits := calls.NewLimits()
	s := newTestAPI(func(c *Config) { c.Limits = limits })
	large := batchOf(batchItem("large", ""))
	large += strings.Repeat(" ", calls.MaxBatchBytes-len(large))
	release, err := limits.Bodies.Reserve(calls.BodyBudget)
	if err != nil {
		t.Fatal(err)
	}
	wantProblem(t, s.postChunked(large), 503, notifier.CodeOverloaded, "")
	wantNotification(t, s.doRequest("POST", "/v1/notifications", batchItem("single", "")), 202)
	release()
	wantResults(t, s.postChunked(large), "202")
	wantProblem(t, s.postChunked(large+" "), 413, notifier.CodeRequestTooLarge, "body")
	if _, err := limits.Bodies.Reserve(calls.BodyBudget); err != nil {
		t.Errorf("the budget was not released: %v", err)
	}
}

func TestBatch_HidesInternalErrors(t *testing.T) {
	t.Parallel()
	failing, panicking := newTestAPI(), newTestAPI()
	failing.acceptErr, panicking.acceptPanic = errors.New("secret"), "secret"
	for _, s := range []*testAPI{failing, panicking} {
		w := s.doRequest("POST", "/v1/batches", batchOf(batchItem("a", "")))
		wantResults(t, w, "500 internal")
		if strings.Contains(w.Body.String(), "secret") || !strings.Contains(s.log.String(), "batch item") {
			t.Errorf("response: %s\nlog: %s", w.Body, s.log)
		}
	}
}

func TestHome(t *testing.T) {
	t.Parallel()
	s := newTestAPI(func(c *Config) {
		c.Regions = calls.Regions{Local: "us", URLs: map[string]string{"eu": "https://eu.example.com"}, Homes: map[string]string{calls.DefaultTenant: "eu"}}
	})
	w := s.doRequest("POST", "/v1/notifications", batchItem("a", ""))
	wantProblem(t, w, 421, notifier.CodeWrongRegion, "home")
	if !strings.Contains(w.Body.String(), `"url":"https://eu.example.com"`) {
		t.Errorf("got %s, want the home's URL", w.Body)
	}
	body := batchOf(batchItem("a", `"home":"eu",`), batchItem("a", `"home":"mars",`), batchItem("a", `"home":"us",`))
	wantResults(t, s.doRequest("POST", "/v1/batches", body), "421 wrong_region home", "400 invalid home", "202")
	wantResults(t, newTestAPI().doRequest("POST", "/v1/batches", body), "400 invalid home", "400 invalid home", "400 invalid home")
}
