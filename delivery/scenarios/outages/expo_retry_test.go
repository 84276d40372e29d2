package outages

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// failingExpo rejects the pushes that it accepted before repairedAt, in their receipts.
type failingExpo struct {
	deliverytest.FakeExpo
	reason     notifier.Reason
	repairedAt time.Time
}

func (p *failingExpo) PollReceipts(ctx context.Context, tickets []string) ([]notifier.Receipt, error) {
	receipts, err := p.FakeExpo.PollReceipts(ctx, tickets)
	p.Mu.Lock()
	defer p.Mu.Unlock()
	for i := range receipts {
		if p.SentAt[receipts[i].ProviderID].Before(p.repairedAt) {
			receipts[i].State = notifier.StateRejected
			receipts[i].Reason = p.reason
		}
	}
	return receipts, err
}

// install is an option that sends the type alert through p.
func (p *failingExpo) install(c *delivery.Config, policies map[string]string) {
	deliverytest.WithExpo(&p.FakeExpo)(c, policies)
	c.Accounts[notifier.ChannelExpo]["shop"] = delivery.Account{Channel: p}
}

func (p *failingExpo) arrivals() (n int) {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	for _, at := range p.SentAt {
		if !at.Before(p.repairedAt) {
			n++
		}
	}
	return n
}

func TestExpo_RetryAfterAFailureReceipt(t *testing.T) {
	t.Parallel()
	const (
		common   = "expires_after: 10m\ndata: {n: {required: true}}\n"
		alone    = "order: send_first\nchannels: [expo]\n"
		routed   = "order: send_first\nroute: first\nchannels: [{channel: expo, give_up_after: 2m}, apns]\n"
		capped   = alone + "caps: [{name: a, limit: 1, window: 1h, then: suppress}, {name: b, scope: address, limit: 1, window: 1h, then: suppress}]\n"
		revoked  = notifier.ReasonBadCredentials
		lifetime = 10 * time.Minute
	)
	for name, tc := range map[string]struct {
		policy                     string
		reason                     notifier.Reason
		outage                     time.Duration
		pushes, arrived, fallbacks int
	}{
		"revoked key":            {alone, revoked, 45 * time.Second, 3, 1, 0},
		"throttled device":       {alone, notifier.ReasonThrottled, time.Second, 2, 1, 0},
		"repair near the expiry": {alone, revoked, lifetime * 89 / 100, 7, 1, 0},
		"caps of one":            {capped, revoked, 45 * time.Second, 3, 1, 0},
		"fallback":               {routed, revoked, time.Second, 1, 0, 1},
		"claim_first":            {"order: claim_first\nchannels: [expo]\n", revoked, time.Second, 1, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				expo := &failingExpo{reason: tc.reason}
				w := deliverytest.NewWorld(t, expo.install, deliverytest.WithPolicy("alert", common+tc.policy))
				expo.repairedAt = time.Now().Add(tc.outage)
				w.Accept(deliverytest.ExpoRequest("k"))
				time.Sleep(min(4*tc.outage+time.Minute, lifetime+time.Minute))
				got := [...]int{expo.PushCount(), expo.arrivals(), w.Provider.RequestCount()}
				if want := [...]int{tc.pushes, tc.arrived, tc.fallbacks}; got != want {
					t.Errorf("got %v pushes, arrivals and fallbacks, want %v", got, want)
				}
			})
		})
	}
}

func TestExpo_RetrySkipsAnOutdatedVersion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		expo := &failingExpo{reason: notifier.ReasonBadCredentials}
		w := deliverytest.NewWorld(t, expo.install)
		expo.repairedAt = time.Now().Add(5 * time.Second)
		update := deliverytest.ExpoRequest("phone")
		update.Entity = "order-46"
		for _, key := range []string{"cooking", "delivered"} {
			update.Key = key
			update.Version++
			w.Accept(update)
			time.Sleep(10 * time.Second)
		}
		time.Sleep(time.Minute)
		if got := expo.arrivals(); got != 1 {
			t.Errorf("got %d arrivals, want only the newer version", got)
		}
	})
}

// refusingChannel rejects every message.
type refusingChannel struct{}

func (refusingChannel) Close() error { return nil }

func (refusingChannel) Send(_ context.Context, c *channels.Call) channels.Result {
	if c.Guard.Pass() != nil {
		return deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonGate)
	}
	return deliverytest.NewResult(notifier.OutcomeRejected, notifier.ReasonRefused)
}

func TestExpo_RetryAfterTheFallbackFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		expo := &failingExpo{reason: notifier.ReasonBadCredentials}
		w := deliverytest.NewWorld(t, expo.install, withExpoFallback(notifier.ChannelAPNs, 5*time.Minute, time.Hour),
			func(c *delivery.Config, _ map[string]string) {
				c.Accounts[notifier.ChannelAPNs]["shop"] = delivery.Account{Channel: refusingChannel{}}
			})
		expo.repairedAt = time.Now().Add(5 * time.Second)
		w.Accept(deliverytest.ExpoRequest("k"))
		time.Sleep(time.Minute)
		if got := expo.arrivals(); got != 1 {
			t.Errorf("got %d arrivals, want 1", got)
		}
	})
}

func TestExpo_FallbackAfterARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		expo := &deliverytest.FakeExpo{DeadAfter: time.Minute}
		options := []deliverytest.Option{deliverytest.WithExpo(expo), withExpoFallback(notifier.ChannelAPNs, 5*time.Minute, time.Hour)}
		w := deliverytest.NewWorld(t, options...)
		w.Accept(deliverytest.ExpoRequest("k"))
		for restart, want := range []int{1, 0} {
			time.Sleep(time.Second)
			w.Stop()
			w = deliverytest.OpenWorld(t, w.Path, options...)
			time.Sleep(2 * time.Minute)
			if got := w.Provider.RequestCount(); got != want || expo.PushCount() != 1 {
				t.Errorf("restart %d: got %d fallbacks after %d pushes, want %d after 1", restart+1, got, expo.PushCount(), want)
			}
		}
	})
}

// In a rolling deployment, the replacement starts before the old node sends its last push.
func TestExpo_FallbackAfterAnotherNodeStops(t *testing.T) {
	t.Parallel()
	runFleet(t, func(f *fleet) {
		expo := &deliverytest.FakeExpo{DeadAfter: time.Minute}
		options := []deliverytest.Option{deliverytest.WithExpo(expo), withExpoFallback(notifier.ChannelSMS, 5*time.Minute, time.Hour)}
		old := f.addNode(nil, options...)
		f.addNode(nil, options...)
		time.Sleep(10 * time.Second)
		old.Accept(deliverytest.ExpoRequest("k"))
		time.Sleep(time.Second)
		old.Stop()
		time.Sleep(3 * time.Minute)
		if got := len(f.findArrivals("sms.main", "")); got != 1 || expo.PushCount() != 1 {
			f.t.Errorf("got %d fallbacks after %d pushes, want 1 after 1", got, expo.PushCount())
		}
	})
}

func TestExpo_NoRetryAfterTheFallbackIsCancelled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		expo := &failingExpo{reason: notifier.ReasonBadCredentials}
		w := deliverytest.NewWorld(t, expo.install, withExpoFallback(notifier.ChannelAPNs, 5*time.Minute, time.Hour))
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
			return deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonUnreachable)
		}
		expo.repairedAt = time.Now().Add(time.Second)
		req := deliverytest.ExpoRequest("k")
		w.Accept(req)
		time.Sleep(20 * time.Second)
		var signOut notifier.Selection
		signOut.Tenant = "default"
		signOut.Recipient = req.Recipient
		acted, err := w.Engine.CancelAll(t.Context(), signOut, notifier.Cancellation{Reason: notifier.ReasonOperator})
		if err != nil || acted.Done != 1 {
			t.Fatalf("got %+v and %v, want one cancelled delivery", acted, err)
		}
		time.Sleep(10 * time.Minute)
		if got := expo.arrivals(); got != 0 {
			t.Errorf("got %d arrivals after the cancellation, want none", got)
		}
	})
}

func TestExpo_SignOutBeforeTheReceiptStopsTheRetry(t *testing.T) {
	t.Parallel()
	req := deliverytest.ExpoRequest("k")
	token := req.To[notifier.ChannelExpo][0].Value
	for name, tc := range map[string]struct {
		address      string
		dryRun       bool
		wantArrivals int
	}{
		"the device":     {address: token},
		"another device": {address: "ExponentPushToken[other]", wantArrivals: 1},
		"dry run":        {address: token, dryRun: true, wantArrivals: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				expo := &failingExpo{reason: notifier.ReasonBadCredentials}
				w := deliverytest.NewWorld(t, expo.install,
					deliverytest.WithPolicy("alert", "order: send_first\nexpires_after: 1h\nchannels: [expo]\ndata: {n: {required: true}}\n"))
				expo.repairedAt = time.Now().Add(2 * time.Second)
				w.Accept(req)
				time.Sleep(time.Second) // the push is sent, and its receipt is not read yet
				signOut := notifier.Selection{Tenant: "default", DryRun: tc.dryRun}
				signOut.Recipient = req.Recipient
				signOut.Channel = notifier.ChannelExpo
				signOut.Address = tc.address
				acted, err := w.Engine.CancelAll(t.Context(), signOut, notifier.Cancellation{Reason: notifier.ReasonOperator})
				if err != nil || acted.Done+acted.Refused > 0 {
					t.Fatalf("got %+v and %v, want no counted delivery", acted, err)
				}
				time.Sleep(time.Minute)
				if got := expo.arrivals(); got != tc.wantArrivals {
					t.Errorf("got %d arrivals, want %d", got, tc.wantArrivals)
				}
			})
		})
	}
}
