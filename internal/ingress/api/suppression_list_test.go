package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// activeSuppressor lists only active suppressions, like a real ledger.
type activeSuppressor struct{ *fakeSuppressor }

func (b activeSuppressor) Suppressions(ctx context.Context, f notifier.SuppressionFilter) ([]notifier.Suppression, error) {
	active := *b.fakeSuppressor
	active.list = slices.DeleteFunc(slices.Clone(b.list), func(s notifier.Suppression) bool { return !s.EndedAt.IsZero() })
	return active.Suppressions(ctx, f)
}

func (b activeSuppressor) SearchSuppressions(ctx context.Context, f notifier.SuppressionFilter, _ []string) ([]notifier.Suppression, error) {
	return b.Suppressions(ctx, f)
}

// newTypeRestrictedAPI adds the API key "some", which is restricted to order_*.
func newTypeRestrictedAPI() (*testAPI, *fakeSuppressor) {
	fake := &fakeSuppressor{}
	return newTestAPI(withKeys, func(c *Config) {
		fake.Backend = c.Backend
		c.Backend = activeSuppressor{fake}
		c.Ring = calls.NewKeyring(append(testKeys(), secretKey("some", "shop", []calls.Scope{calls.ScopeOperate}, "order_*")))
	}), fake
}

// An API key restricted to some types lists all their suppressions, even among many for other types.
func TestSuppressions_ListOfSomeTypes(t *testing.T) {
	t.Parallel()
	s, fake := newTypeRestrictedAPI()
	mine := map[int]string{0: "order_shipped", 700: "", 1000: "order_shipped", 1999: "order_paid"}
	for i := range 2000 {
		typ, ok := mine[i]
		if !ok {
			typ = "login_code"
		}
		fake.list = append(fake.list, notifier.Suppression{ID: fmt.Sprintf("sup_%04d", 9999-i), Tenant: "shop", Recipient: strconv.Itoa(i), Type: typ, Cause: notifier.CauseStop})
	}
	read := func(query string) (people []string, next string) {
		t.Helper()
		w := s.doRequest("GET", "/v1/suppressions?"+query, "", bearerHeader("some")...)
		var page struct {
			Suppressions []notifier.Suppression `json:"suppressions"`
			NextCursor   string                 `json:"next_cursor"`
		}
		if err := json.Unmarshal(w.Body.Bytes(), &page); err != nil || w.Code != http.StatusOK {
			t.Fatalf("got %d %s (%v)", w.Code, w.Body, err)
		}
		for _, one := range page.Suppressions {
			people = append(people, one.Recipient)
		}
		return people, page.NextCursor
	}
	first, next := read("limit=3")
	second, end := read("limit=3&cursor=" + next)
	if d := cmp.Diff([][]string{{"0", "700", "1000"}, {"1999"}}, [][]string{first, second}); d != "" || end != "" {
		t.Errorf("pages (-want +got), then %q:\n%s", end, d)
	}
	wantProblem(t, s.doRequest("GET", "/v1/suppressions?type=login_code", "", bearerHeader("some")...), 403, notifier.CodeForbidden, "type")
}

// An API key restricted to other types cannot discover a removed suppression by removing it again.
func TestSuppressions_RemovedOfAnotherType(t *testing.T) {
	t.Parallel()
	s, fake := newTypeRestrictedAPI()
	over := time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)
	fake.list = []notifier.Suppression{
		{ID: "sup_1", Tenant: "shop", Recipient: "u_1", Type: "login_code", Cause: notifier.CauseStop, EndedAt: over},
		{ID: "sup_2", Tenant: "shop", Recipient: "u_1", Type: "order_paid", Cause: notifier.CauseStop, EndedAt: over},
	}
	wantProblem(t, s.doRequest("DELETE", suppressionPath+"sup_1", "", bearerHeader("some")...), 403, notifier.CodeForbidden, "type")
	if w := s.doRequest("DELETE", suppressionPath+"sup_2", "", bearerHeader("some")...); w.Code != http.StatusOK {
		t.Errorf("got %d %s, want the removed suppression", w.Code, w.Body)
	}
}
