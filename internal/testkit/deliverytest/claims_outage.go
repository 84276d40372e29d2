package deliverytest

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
)

// ErrUnavailable is the error of a store that is unavailable.
var ErrUnavailable = errors.New("the store is unavailable")

// FlakyStore holds claims and caps that are unavailable while Away is true. Unlike a SharedStore, it is not monitored.
type FlakyStore struct {
	Claims AwayClaims
	Caps   AwayCaps
	Away   atomic.Bool
	Reg    *prometheus.Registry
}

// NewFlakyStore returns a store that is available and empty.
func NewFlakyStore() *FlakyStore {
	s := &FlakyStore{Reg: prometheus.NewRegistry()}
	s.Claims.Memory, s.Claims.away = claims.NewMemory(), &s.Away
	s.Caps.Memory, s.Caps.away = caps.NewMemory(), &s.Away
	return s
}

// InstallInto is an Option that makes an engine use the store, and register its metrics in Reg.
func (s *FlakyStore) InstallInto(c *delivery.Config, _ map[string]string) {
	c.Claims, c.Caps, c.SoleOwner, c.Registerer = &s.Claims, &s.Caps, false, s.Reg
}

// AwayClaims wraps real claims to simulate an outage.
type AwayClaims struct {
	*claims.Memory
	away *atomic.Bool
	// acquired counts the Acquire calls during the outage.
	acquired atomic.Int64
}

func (a *AwayClaims) Acquire(ctx context.Context, c claims.Claim, ttl time.Duration) (claims.Answer, error) {
	if a.away.Load() {
		a.acquired.Add(1)
		return claims.Answer{}, ErrUnavailable
	}
	return a.Memory.Acquire(ctx, c, ttl)
}

func (a *AwayClaims) WriteTombstone(ctx context.Context, c claims.Claim, outcome string, ttl time.Duration) error {
	if a.away.Load() {
		return ErrUnavailable
	}
	return a.Memory.WriteTombstone(ctx, c, outcome, ttl)
}

// AwayCaps wraps real caps to simulate an outage.
type AwayCaps struct {
	*caps.Memory
	away *atomic.Bool
}

func (a *AwayCaps) Spend(ctx context.Context, unit, holder string, of []caps.Cap) (caps.Decision, error) {
	if a.away.Load() {
		return caps.Decision{}, ErrUnavailable
	}
	return a.Memory.Spend(ctx, unit, holder, of)
}
