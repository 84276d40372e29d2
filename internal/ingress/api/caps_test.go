package api

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

type capsFake struct{ calls.Backend }

func (capsFake) CapUsage(context.Context, notifier.CapQuery) ([]notifier.CapUsage, error) {
	return []notifier.CapUsage{{Name: "daily", Types: []string{"t"}, Channels: []notifier.Channel{notifier.ChannelSMS},
		Per: []string{"recipient"}, Limit: 3, Window: "24h0m0s", Then: notifier.CapDefer, Count: new(0)}}, nil
}

func TestCaps(t *testing.T) {
	t.Parallel()
	s := newTestAPI(func(c *Config) { c.Backend = capsFake{c.Backend} })
	if w := s.doRequest("GET", "/v1/caps?recipient=r", ""); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), `"count":0`) {
		t.Errorf("got %d %s, want a count of 0", w.Code, w.Body)
	}
	for query, field := range map[string]string{"recipient=": "recipient", "recipient=a%00": "recipient", "recipient=r&data.n=1&data.n=2": "data.n"} {
		wantProblem(t, s.doRequest("GET", "/v1/caps?"+query, ""), http.StatusBadRequest, notifier.CodeInvalid, field)
	}
	wantProblem(t, s.doRequest("GET", "/v1/caps?recipient=r&n=1", ""), http.StatusBadRequest, notifier.CodeUnknownField, "n")
}
