package dashboard_test

import (
	"net/http"
	"testing"

	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/ingress/dashboard"
)

type withPublicURL struct {
	dashboard.Inspector
	url string
}

func (i withPublicURL) Rules() *request.Rules {
	rules := i.Inspector.Rules()
	rules.PublicURL = i.url
	return rules
}

func TestPolicyPage_SampleHasServerAddress(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ publicURL, apiPort, want string }{
		{"https://notify.example.com", "", "https://notify.example.com"},
		{"https://example.com/$path", "", "https://example.com/%24path"},
		{"", "", "http://localhost:9000"},
		{"", "8000", "http://localhost:8000"},
	} {
		cfg := newFake(t).config()
		cfg.Inspector = withPublicURL{cfg.Inspector, tc.publicURL}
		cfg.APIPort = tc.apiPort
		page := newSite(cfg).do(t, http.MethodGet, "/policies?type=receipt", nil, "Host", "localhost:9000")
		page.wantText(t, http.StatusOK, `curl "${NOTIFIER_SERVER:-`+tc.want+`}/v1/notifications"`)
	}
}
