package stores

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// hangingStore is a claim and cap store that stops responding from a chosen call on. Each call then
// blocks until its context is done.
type hangingStore struct {
	claims delivery.Claims
	caps   delivery.Caps
	from   string
	fell   atomic.Bool
}

func (s *hangingStore) maybeHang(ctx context.Context, word string) error {
	if word == s.from {
		s.fell.Store(true)
	}
	if !s.fell.Load() {
		return nil
	}
	<-ctx.Done()
	return ctx.Err()
}

type hangingClaims struct{ *hangingStore }

func (s hangingClaims) Acquire(ctx context.Context, c claims.Claim, ttl time.Duration) (claims.Answer, error) {
	if err := s.maybeHang(ctx, "acquire"); err != nil {
		return claims.Answer{}, err
	}
	return s.claims.Acquire(ctx, c, ttl)
}

func (s hangingClaims) Renew(ctx context.Context, c claims.Claim, ttl time.Duration) (bool, error) {
	if err := s.maybeHang(ctx, "renew"); err != nil {
		return false, err
	}
	return s.claims.Renew(ctx, c, ttl)
}

func (s hangingClaims) Release(ctx context.Context, c claims.Claim) error {
	if err := s.maybeHang(ctx, "release"); err != nil {
		return err
	}
	return s.claims.Release(ctx, c)
}

func (s hangingClaims) WriteTombstone(ctx context.Context, c claims.Claim, outcome string, ttl time.Duration) error {
	if err := s.maybeHang(ctx, "write tombstone"); err != nil {
		return err
	}
	return s.claims.WriteTombstone(ctx, c, outcome, ttl)
}

func (s hangingClaims) Tombstone(ctx context.Context, key string) (claims.Answer, error) {
	if err := s.maybeHang(ctx, "tombstone"); err != nil {
		return claims.Answer{}, err
	}
	return s.claims.Tombstone(ctx, key)
}

type hangingCaps struct{ *hangingStore }

func (s hangingCaps) Spend(ctx context.Context, unit, holder string, of []caps.Cap) (caps.Decision, error) {
	if err := s.maybeHang(ctx, "spend"); err != nil {
		return caps.Decision{}, err
	}
	return s.caps.Spend(ctx, unit, holder, of)
}

func (s hangingCaps) Refund(ctx context.Context, unit, holder string, of []caps.Cap) error {
	if err := s.maybeHang(ctx, "refund"); err != nil {
		return err
	}
	return s.caps.Refund(ctx, unit, holder, of)
}

func (s hangingCaps) Fill(ctx context.Context, of caps.Cap, unit, holder string, at time.Time) error {
	if err := s.maybeHang(ctx, "fill"); err != nil {
		return err
	}
	return s.caps.Fill(ctx, of, unit, holder, at)
}

func (s hangingCaps) Usage(ctx context.Context, of []caps.Cap) ([]caps.Usage, error) {
	if err := s.maybeHang(ctx, "usage"); err != nil {
		return nil, err
	}
	return s.caps.Usage(ctx, of)
}

const cappedOnce = "order: send_first\nexpires_after: 1h\nchannels: [{channel: apns}]\ndata: {n: {required: true}}\n" +
	"retry: {initial: 10ms, factor: 1, max: 10ms}\ncaps: [{name: one, per: [recipient], limit: 1, window: 1h, then: suppress}]\n"

// If the store hangs during an attempt, even a short lease does not expire. No message is
// duplicated or counted as a possible duplicate.
func TestSendFirst_TheStoreFallsSilent(t *testing.T) {
	t.Parallel()
	for _, lease := range []time.Duration{500 * time.Millisecond, time.Second, 4 * time.Second} {
		for _, from := range []string{"acquire", "spend", "renew", "write tombstone", "refund"} {
			t.Run(lease.String()+", "+from, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					s := &hangingStore{from: from, claims: claims.NewMemory(), caps: caps.NewMemory()}
					w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", cappedOnce+"lease: "+lease.String()+"\n"),
						func(c *delivery.Config, _ map[string]string) {
							c.Claims, c.Caps, c.SoleOwner = hangingClaims{s}, hangingCaps{s}, false
						})
					w.Provider.Answer = func(_ context.Context, n int, _ *channels.Call) channels.Result {
						time.Sleep(lease * 19 / 10)
						if n == 1 && from == "refund" {
							return deliverytest.TransientRejection
						}
						return channels.Result{Outcome: notifier.OutcomeSent}
					}
					// Vary the start time within the sweep interval.
					const messages = 10
					var ids []notifier.ID
					for i := range messages {
						req := deliverytest.NewRequest("alert", deliverytest.NumberedKey(i))
						req.Recipient = deliverytest.NumberedKey(i)
						ids = append(ids, w.Accept(req).ID)
						time.Sleep(time.Second / messages)
					}
					calls := 1
					if from == "refund" {
						calls = 2
					}
					for _, id := range ids {
						d := w.WaitEnded(id)
						if d.State != notifier.StateSent || d.PossibleEffects != 1 || len(d.Attempts) != calls {
							t.Errorf("%s %s after %d attempts with %d possible effects; want sent by the first attempt that was not rejected", d.State, d.Reason, len(d.Attempts), d.PossibleEffects)
						}
					}
					if n := w.Provider.RequestCount(); !s.fell.Load() || n != messages*calls {
						t.Errorf("%d requests, want %d", n, messages*calls)
					}
				})
			})
		}
	}
}

// With a real Redis that stops responding, each message is sent by its first attempt. The lease is long enough for a busy
// machine, and TestSendFirst_TheStoreFallsSilent covers short ones.
func TestSendFirst_RedisFallsSilent(t *testing.T) {
	t.Parallel()
	for name, fall := range map[string]func(*servertest.Redis) error{"stopped": (*servertest.Redis).Pause, "killed": (*servertest.Redis).Kill} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := servertest.NewRedis(t)
			client, err := redisscript.Open(server.URL())
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = client.Close() })
			run := redisscript.NewRunner(client)
			w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", cappedOnce+"lease: 2m\n"), func(c *delivery.Config, _ map[string]string) {
				c.Claims, c.Caps, c.SoleOwner = claims.NewRedis(run, "ledger"), caps.NewRedis(run, "ledger"), false
			})
			w.WantSent("alert", "before")
			if err := fall(server); err != nil {
				t.Fatal(err)
			}
			var ids []notifier.ID
			for i := range 20 {
				req := deliverytest.NewRequest("alert", deliverytest.NumberedKey(i))
				req.Recipient = deliverytest.NumberedKey(i)
				ids = append(ids, w.Accept(req).ID)
			}
			for _, id := range ids {
				if d := w.WaitEnded(id); d.State != notifier.StateSent || len(d.Attempts) != 1 {
					t.Errorf("%s ended %s after %d attempts, want sent after one", d.ID, d.State, len(d.Attempts))
				}
			}
		})
	}
}
