package api

import (
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/request"
)

// The unknown_type error lists only the types that match the API key's patterns.
func TestPost_UnknownTypeListsAllowedTypes(t *testing.T) {
	t.Parallel()
	s := newTestAPI(withKeys, func(c *Config) {
		c.Keys = append(c.Keys, secretKey("logins", "shop", []Scope{ScopeSend}, "login_*"))
	})
	s.acceptErr = request.NoPolicy("login_cod", []string{"login_code", "login_link", "order_shipped"})
	body := strings.Replace(shipped, "order_shipped", "login_cod", 1)
	for key, want := range map[string]string{"logins": "available types: login_code, login_link", "send": "available types: login_code, login_link, order_shipped"} {
		p := wantProblem(t, s.doRequest("POST", "/v1/notifications", body, append(bearerHeader(key), keyHeader, "k")...), 400, notifier.CodeUnknownType, "type")
		if !strings.HasSuffix(p.Detail, want) {
			t.Errorf("%s: got %q, want %q at its end", key, p.Detail, want)
		}
	}
}
