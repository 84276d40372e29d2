package deliverytest

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
)

// SharedStore is a fake Redis that can be unavailable, lose its data or be misconfigured.
type SharedStore struct {
	*claims.Memory

	Mu      sync.Mutex
	caps    *caps.Memory
	Away    bool
	HasData bool
	Faults  []string
	// Mute makes Audit fail while all other calls succeed.
	Mute bool
	Kept string
	// LostUntil is when the data-loss flag expires.
	LostUntil time.Time
	// Filling, if set, blocks Filled until it is closed.
	Filling chan struct{}
	// Held is true once Filled is blocked. By then all frequency cap counts have been restored.
	Held  bool
	Fills int
	// Refuse is the number of Filled calls that fail before one succeeds.
	Refuse int
	Reg    *prometheus.Registry
}

// NewSharedStore returns a store that is available and has lost no data.
func NewSharedStore() *SharedStore {
	return &SharedStore{Memory: claims.NewMemory(), caps: caps.NewMemory(), HasData: true, Reg: prometheus.NewRegistry()}
}

// InstallInto is an Option that makes an engine use and monitor the store, and register its metrics in Reg.
func (s *SharedStore) InstallInto(c *delivery.Config, _ map[string]string) {
	c.Claims, c.Caps, c.RedisMonitor, c.SoleOwner, c.Registerer = SharedClaims{s}, sharedCaps{s}, s, false, s.Reg
}

// WithLock runs change under the lock that guards the store's fields.
func (s *SharedStore) WithLock(change func()) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	change()
}

// LoseData discards the frequency cap counts, as a restart without persistence would.
func (s *SharedStore) LoseData() {
	s.WithLock(func() { s.caps, s.HasData, s.LostUntil = caps.NewMemory(), false, time.Time{} })
}

// CapsIfAvailable returns the store's caps, or ErrUnavailable during an outage.
func (s *SharedStore) CapsIfAvailable() (*caps.Memory, error) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if s.Away {
		return nil, ErrUnavailable
	}
	return s.caps, nil
}

func (s *SharedStore) Audit(context.Context) ([]string, error) {
	_, err := s.CapsIfAvailable()
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if s.Mute {
		err = ErrUnavailable
	}
	return slices.Clone(s.Faults), err
}

func (s *SharedStore) Intact(context.Context) (bool, error) {
	_, err := s.CapsIfAvailable()
	s.Mu.Lock()
	defer s.Mu.Unlock()
	return s.HasData, err
}

func (s *SharedStore) Filled(ctx context.Context) error {
	s.Mu.Lock()
	hold := s.Filling
	s.Held = hold != nil
	s.Mu.Unlock()
	if hold != nil {
		select {
		case <-hold:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if s.Refuse > 0 {
		s.Refuse--
		return ErrUnavailable
	}
	s.HasData, s.Fills = true, s.Fills+1
	return nil
}

func (s *SharedStore) Lost(_ context.Context, lasts time.Duration) (time.Duration, error) {
	if _, err := s.CapsIfAvailable(); err != nil {
		return 0, err
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if until := time.Now().Add(lasts); lasts > 0 && until.After(s.LostUntil) {
		s.LostUntil = until
	}
	return max(time.Until(s.LostUntil), 0), nil
}

func (s *SharedStore) Mark(_ context.Context, was, is string) (string, error) {
	if _, err := s.CapsIfAvailable(); err != nil {
		return "", err
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if is != "" && (s.Kept == "" || s.Kept == was) {
		s.Kept = is
	}
	return s.Kept, nil
}

func (*SharedStore) Restarted(context.Context) (bool, error) { return false, nil }

func (*SharedStore) Refused() []string { return nil }

// SharedClaims is the claims of a SharedStore.
type SharedClaims struct{ *SharedStore }

func (c SharedClaims) Acquire(ctx context.Context, of claims.Claim, ttl time.Duration) (claims.Answer, error) {
	if _, err := c.CapsIfAvailable(); err != nil {
		return claims.Answer{}, err
	}
	return c.Memory.Acquire(ctx, of, ttl)
}

type sharedCaps struct{ s *SharedStore }

func (c sharedCaps) Spend(ctx context.Context, unit, holder string, of []caps.Cap) (caps.Decision, error) {
	m, err := c.s.CapsIfAvailable()
	if err != nil {
		return caps.Decision{}, err
	}
	return m.Spend(ctx, unit, holder, of)
}

func (c sharedCaps) Refund(ctx context.Context, unit, holder string, of []caps.Cap) error {
	m, err := c.s.CapsIfAvailable()
	if err != nil {
		return err
	}
	return m.Refund(ctx, unit, holder, of)
}

func (c sharedCaps) Fill(ctx context.Context, of caps.Cap, unit, holder string, at time.Time) error {
	m, err := c.s.CapsIfAvailable()
	if err != nil {
		return err
	}
	return m.Fill(ctx, of, unit, holder, at)
}

func (c sharedCaps) Usage(ctx context.Context, of []caps.Cap) ([]caps.Usage, error) {
	m, err := c.s.CapsIfAvailable()
	if err != nil {
		return nil, err
	}
	return m.Usage(ctx, of)
}
