package api

import (
	"net/http"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/policy"
)

type policiesFake struct {
	calls.Backend
	set *policy.Set
}

func (f policiesFake) Policies() *policy.Set { return f.set }

func TestListTypes(t *testing.T) {
	t.Parallel()
	const common = "order: send_first\nchannels: [{channel: sms}]\nexpires_after: 1h\n"
	set, problems := policy.Load(fstest.MapFS{"code.yaml": {Data: []byte(common + "priority: high")}, "order_paid.yaml": {Data: []byte(common)}}, ".")
	if set == nil {
		t.Fatal(problems)
	}
	s := newTestAPI(func(c *Config) { c.Backend = policiesFake{c.Backend, set} })
	const want = `{"types":[{"type":"code","priority":"high","channels":["sms"]},{"type":"order_paid","priority":"normal","channels":["sms"]}]}`
	if w := s.doRequest("GET", "/v1/types", ""); w.Code != http.StatusOK || strings.TrimSpace(w.Body.String()) != want {
		t.Errorf("got %d %s, want %s", w.Code, w.Body, want)
	}
}
