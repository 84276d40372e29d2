package delivery_test

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
	"github.com/notifier/notifier/policy"
)

func TestConfig_MissingDependency(t *testing.T) {
	t.Parallel()
	const capped = "order: claim_first\nchannels: [apns]\ndata: {n: {required: true}}\ncaps: [{name: daily, limit: 1, window: 24h}]"
	policies, templates := deliverytest.LoadPoliciesAndTemplates(t, map[string]string{"digest": capped})
	for field, remove := range map[string]func(*delivery.Config){
		"Policies":  func(c *delivery.Config) { c.Policies = nil },
		"Templates": func(c *delivery.Config) { c.Templates = nil },
		"Claims":    func(c *delivery.Config) { c.Claims = nil },
		"Caps":      func(c *delivery.Config) { c.Caps = nil },
	} {
		cfg := delivery.Config{Policies: policies, Templates: templates, Claims: claims.NewMemory(), Caps: caps.NewMemory()}
		remove(&cfg)
		want := "missing Config." + field
		if _, err := delivery.New(cfg); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("New returned %v, want %s", err, want)
		}

		empty := cfg
		empty.Policies = new(policy.Set)
		engine, err := delivery.New(empty)
		if err != nil {
			t.Fatalf("without message types or %s: %v", field, err)
		}
		if err := engine.Adopt(t.Context(), cfg.Policies, cfg.Templates); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("Adopt returned %v, want %s", err, want)
		}
	}
}
