package api

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

type fixedDryRun struct{ calls.Backend }

func (fixedDryRun) DryRun(context.Context, notifier.Request) (*notifier.Notification, []notifier.Content, error) {
	return &notifier.Notification{State: notifier.StatePending, Order: notifier.OrderClaimFirst, Counts: map[notifier.State]int{}, Deliveries: []notifier.DeliveryState{}},
		[]notifier.Content{[]byte(`{"text":"Hi"}`)}, nil
}

func TestDryRun_Response(t *testing.T) {
	t.Parallel()
	s := newTestAPI(func(c *Config) { c.Backend = fixedDryRun{c.Backend} })
	w := s.doRequest("POST", "/v1/notifications?dry_run=true", shipped, "Idempotency-Key", "k")
	if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), `"dry_run":true,"contents":[{"text":"Hi"}]}`) {
		t.Errorf("got %d %s", w.Code, w.Body)
	}
}
