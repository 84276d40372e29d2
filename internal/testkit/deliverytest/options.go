package deliverytest

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
)

// Option changes an engine's configuration and its policies, which map each type to its YAML.
type Option func(*delivery.Config, map[string]string)

// WithPolicy adds or replaces a type.
func WithPolicy(name, body string) Option {
	return func(_ *delivery.Config, p map[string]string) { p[name] = body }
}

// WithLimits changes the account apns.shop.
func WithLimits(set func(*delivery.Account)) Option {
	return func(c *delivery.Config, _ map[string]string) {
		shop := c.Accounts[notifier.ChannelAPNs]["shop"]
		set(&shop)
		c.Accounts[notifier.ChannelAPNs]["shop"] = shop
	}
}

// WithSlots limits the calls in flight of the account apns.shop.
func WithSlots(n int) Option {
	return func(c *delivery.Config, _ map[string]string) {
		shop := c.Accounts[notifier.ChannelAPNs]["shop"]
		shop.MaxInFlight = n
		c.Accounts[notifier.ChannelAPNs]["shop"] = shop
	}
}

// WithBreaker gives apns.shop that many slots, a retry budget, and a circuit breaker that opens for an hour after that
// many failures.
func WithBreaker(slots, after int) Option {
	return WithLimits(func(a *delivery.Account) {
		a.MaxInFlight, a.RetryBudget, a.Breaker = slots, 0.1, delivery.Breaker{After: after, Probe: time.Hour}
	})
}

// WithSharedLedger configures the engine for a shared ledger, so that claims expire with their leases.
func WithSharedLedger(c *delivery.Config, _ map[string]string) { c.SoleOwner = false }

// WithClaimStore replaces the engine's claims.
func WithClaimStore(store delivery.Claims) Option {
	return func(c *delivery.Config, _ map[string]string) { c.Claims = store }
}

// WithRegistry registers the engine's metrics in reg.
func WithRegistry(reg *prometheus.Registry) Option {
	return func(c *delivery.Config, _ map[string]string) { c.Registerer = reg }
}
