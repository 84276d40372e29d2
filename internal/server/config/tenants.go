package config

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/api"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/webhook"
	"github.com/notifier/notifier/internal/text/spelling"
	"github.com/notifier/notifier/strictyaml"
)

// Tenant is what the configuration says of a tenant.
type Tenant struct {
	// Home is the region of the tenant's requests that do not name one.
	Home string `yaml:"home"`
	// MaxPerSecond is how many notifications all nodes together take of it in a
	// second; nil: no limit. What a burst may be is said at rates.Limit.
	MaxPerSecond *float64 `yaml:"max_per_second"`
	// Events enables the tenant's event feed if it is not nil.
	Events *Events `yaml:"events" empty:"ignore"`
}

// Events configures the optional webhook of an event feed.
type Events struct {
	URL          string `yaml:"url"`
	Secret       string `yaml:"secret"`
	AllowPrivate bool   `yaml:"allow_private"`
	Proxy        string `yaml:"proxy"`
}

func (e *Events) hasWebhook() bool { return e != nil && e.URL != "" }

// The bounds of max_per_second are those of an account.
const (
	minTenantRate = 0.01
	maxTenantRate = 100_000
)

// tenants checks what is said of tenants. One that no key belongs to is a warning
// and no fault: its last key may have been removed a moment ago.
func (c *checker) tenants() {
	known := []string{api.DefaultTenant}
	if len(c.APIKeys) > 0 {
		known = nil
	}
	for _, k := range c.APIKeys {
		known = append(known, k.Tenant)
	}
	slices.Sort(known)
	known = slices.Compact(known)
	for _, name := range slices.Sorted(maps.Keys(c.Tenants)) {
		t, path := c.Tenants[name], at("tenants", name)
		if r := t.MaxPerSecond; r != nil && !(*r >= minTenantRate && *r <= maxTenantRate) {
			c.bad(join(path, "max_per_second"), "invalid rate limit %v: must be between %v and %d notifications per second; omit it for no limit", *r, minTenantRate, maxTenantRate)
		}
		if t.Events != nil && *t.Events != (Events{}) {
			c.eventWebhook(join(path, "events"), t.Events)
		}
		if !slices.Contains(known, name) && !c.doc.Unread(path...) {
			c.problems = append(c.problems, c.doc.Warning(path, "%s: no API key belongs to this tenant; known tenants: %s", strictyaml.Path(path...), strings.Join(known, ", ")))
		}
	}
}

func (c *checker) eventWebhook(path []any, e *Events) {
	if e.URL == "" {
		c.bad(join(path, "url"), "is required with the other webhook settings; use events: {} for a feed without webhooks")
		return
	}
	if problem, ok := errors.AsType[*notifier.Error](webhook.Kind{}.CheckAddress(notifier.Address{Value: e.URL})); ok {
		c.bad(join(path, "url"), "%s", problem.Message)
	} else if !e.AllowPrivate && !strings.HasPrefix(strings.ToLower(spelling.URL(e.URL)), "https:") {
		c.bad(join(path, "url"), "must use https unless allow_private is true")
	}
	for _, problem := range (channels.AccountConfig{Proxy: e.Proxy}).Validate() {
		c.bad(join(path, problem.Field), "%s", problem.Message)
	}
	if e.Secret == "" {
		c.bad(join(path, "secret"), "is required with url: use whsec_ followed by 32 random bytes in base64")
	} else if _, err := channels.WebhookKey(e.Secret); err != nil {
		c.bad(join(path, "secret"), "%v", err)
	}
}
