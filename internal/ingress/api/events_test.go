package api

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// echoFeed is a fake event feed that returns its arguments in the next cursor, so that tests can check them.
type echoFeed struct{}

func (echoFeed) Events(_ context.Context, tenant, cursor string, limit int) (notifier.EventPage, error) {
	return notifier.EventPage{NextCursor: fmt.Sprint(tenant, "/", cursor, "/", limit), Events: []notifier.Event{
		{Type: "order_shipped", Channel: notifier.ChannelSMS, State: notifier.StateSent},
		{Type: "login_code", Channel: notifier.ChannelSMS, State: notifier.StateSent},
	}}, nil
}

func TestEvents(t *testing.T) {
	t.Parallel()
	s := newTestAPI(func(c *Config) {
		c.Feed = echoFeed{}
		c.Ring = calls.NewKeyring([]calls.Key{secretKey("orders", "shop", []calls.Scope{calls.ScopeEvents}, "order_*"), secretKey("rest", "shop", []calls.Scope{calls.ScopeSend, calls.ScopeRead, calls.ScopeOperate})})
	})
	body := s.doRequest("GET", "/v1/events?cursor=latest", "", bearerHeader("orders")...).Body.String()
	if !strings.Contains(body, `"shop/latest/100"`) || !strings.Contains(body, "order_shipped") || strings.Contains(body, "login_code") {
		t.Errorf("got %s, want only the API key's tenant and types", body)
	}
	wantProblem(t, s.doRequest("GET", "/v1/events", "", bearerHeader("rest")...), http.StatusForbidden, notifier.CodeForbidden, "Authorization")
	for query, field := range map[string]string{"limit=0": "limit", "limit=1001": "limit", "limit=x": "limit", "cursor=a&cursor=b": "cursor"} {
		wantProblem(t, s.doRequest("GET", "/v1/events?"+query, "", bearerHeader("orders")...), http.StatusBadRequest, notifier.CodeInvalid, field)
	}
	wantProblem(t, s.doRequest("GET", "/v1/events?tenant=bank", "", bearerHeader("orders")...), http.StatusBadRequest, notifier.CodeUnknownField, "tenant")
}
