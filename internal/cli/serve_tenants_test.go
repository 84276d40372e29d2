package cli

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// A tenant over its rate limit is told when to retry. Its other requests and other tenants are
// unaffected.
func TestServe_TenantLimit(t *testing.T) {
	t.Parallel()
	dir, _ := newSimulatedProject(t)
	// At one request per 100 seconds, the limit does not refill during the test.
	config := copyConfig(t, dir, "channels:", `tenants: {shop: {max_per_second: 0.01}, blog: {}}
api_keys:
  - {name: shop, tenant: shop, scopes: [send, read, operate], sha256: `+testkit.HashKey("shop")+`}
  - {name: blog, tenant: blog, scopes: [send], sha256: `+testkit.HashKey("blog")+`}
channels:`)
	s := newCLI(t, nil).serve(config)
	c := newCLI(t, map[string]string{"NOTIFIER_SERVER": s.url, "NOTIFIER_API_KEY": "shop"})
	refused := func(changes map[string]string) {
		t.Helper()
		if _, stderr, code := c.run(sendArgs(s.url, changes)...); code != 1 || !strings.Contains(stderr, "rate_limited: rate limit exceeded: tenant shop is limited to 0.01 notifications per second") || !strings.Contains(stderr, "with the same -key") {
			t.Errorf("got %d, %q, want it turned away", code, stderr)
		}
	}
	c.mustRun(sendArgs(s.url, nil)...)
	refused(nil) // a replay
	refused(map[string]string{"-key": "another"})
	if out := c.mustRun("status", "-key", "order-42/shipped"); !strings.Contains(out, "sent") {
		t.Errorf("status printed %q", out)
	}
	if _, _, code := c.run("status", "-key", "another"); code != 1 {
		t.Error("what was turned away is stored")
	}
	c.mustRun("pause", "-type", "weekly_digest")

	req, err := http.NewRequest(http.MethodPost, s.url+"/v1/notifications", strings.NewReader(`{"type":"order_shipped","recipient":"u_1"}`))
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{"Authorization": "Bearer shop", "Content-Type": "application/json", "Idempotency-Key": "k"} {
		req.Header.Set(name, value)
	}
	res, err := testkit.Client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	var doc struct {
		RetryAfter int `json:"retry_after"`
	}
	err = json.NewDecoder(res.Body).Decode(&doc)
	if err != nil || res.StatusCode != http.StatusTooManyRequests || res.Header.Get("Retry-After") == "" || doc.RetryAfter < 1 || doc.RetryAfter > 100 {
		t.Errorf("got %s, Retry-After %q, %+v, %v; want 429 and at most 100 s", res.Status, res.Header.Get("Retry-After"), doc, err)
	}
	c.env["NOTIFIER_API_KEY"] = "blog"
	for _, key := range []string{"a", "b", "c"} {
		c.mustRun(sendArgs(s.url, map[string]string{"-key": key, "-wait": ""})...)
	}
}
