package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

type fixedDryRun struct{ Reader }

func (fixedDryRun) DryRun(context.Context, notifier.Request) (*notifier.Notification, []notifier.Content, error) {
	return &notifier.Notification{State: notifier.StatePending, Order: notifier.OrderClaimFirst, Counts: map[notifier.State]int{}, Deliveries: []notifier.DeliveryState{}},
		[]notifier.Content{[]byte(`{"text":"Hi"}`)}, nil
}

func TestDryRun_Response(t *testing.T) {
	t.Parallel()
	s := newTestAPI(func(c *Config) { c.Reader = fixedDryRun{c.Reader} })
	w := s.doRequest("POST", "/v1/notifications?dry_run=true", shipped, "Idempotency-Key", "k")
	if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), `"dry_run":true,"contents":[{"text":"Hi"}]}`) {
		t.Errorf("got %d %s", w.Code, w.Body)
	}
}

// If the backend does not support dry runs, the request is rejected rather than really sent.
func TestDryRun_UnsupportedBackend(t *testing.T) {
	t.Parallel()
	r, w := httptest.NewRequest("POST", "http://localhost/v1/notifications?dry_run=true", strings.NewReader(shipped)), httptest.NewRecorder()
	r.Header = http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {"k"}}
	newTestAPI().ServeHTTP(w, r)
	wantProblem(t, w, http.StatusBadRequest, notifier.CodeUnsupportedField, "dry_run")
}
