package delivery_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
)

// failingExpo rejects the pushes that it accepted before repairedAt, in their receipts.
type failingExpo struct {
	fakeExpo
	reason     notifier.Reason
	repairedAt time.Time
}

func (p *failingExpo) PollReceipts(ctx context.Context, tickets []string) ([]notifier.Receipt, error) {
	receipts, err := p.fakeExpo.PollReceipts(ctx, tickets)
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range receipts {
		if p.sentAt[receipts[i].ProviderID].Before(p.repairedAt) {
			receipts[i].State = notifier.StateRejected
			receipts[i].Reason = p.reason
		}
	}
	return receipts, err
}

// install is an option that sends the type alert through p.
func (p *failingExpo) install(c *delivery.Config, policies map[string]string) {
	withExpo(&p.fakeExpo)(c, policies)
	c.Accounts[notifier.ChannelExpo]["shop"] = delivery.Account{Channel: p}
}

func (p *failingExpo) arrivals() (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, at := range p.sentAt {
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
				w := newWorld(t, expo.install, withPolicy("alert", common+tc.policy))
				expo.repairedAt = time.Now().Add(tc.outage)
				w.accept(expoRequest("k"))
				time.Sleep(min(4*tc.outage+time.Minute, lifetime+time.Minute))
				got := [...]int{expo.pushCount(), expo.arrivals(), w.provider.requestCount()}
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
		w := newWorld(t, expo.install)
		expo.repairedAt = time.Now().Add(5 * time.Second)
		update := expoRequest("phone")
		update.Entity = "order-46"
		for _, key := range []string{"cooking", "delivered"} {
			update.Key = key
			update.Version++
			w.accept(update)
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
		return newResult(notifier.OutcomeNotSent, notifier.ReasonGate)
	}
	return newResult(notifier.OutcomeRejected, notifier.ReasonRefused)
}

func TestExpo_RetryAfterTheFallbackFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		expo := &failingExpo{reason: notifier.ReasonBadCredentials}
		w := newWorld(t, expo.install, withExpoFallback(notifier.ChannelAPNs, 5*time.Minute, time.Hour), func(c *delivery.Config, _ map[string]string) {
			c.Accounts[notifier.ChannelAPNs]["shop"] = delivery.Account{Channel: refusingChannel{}}
		})
		expo.repairedAt = time.Now().Add(5 * time.Second)
		w.accept(expoRequest("k"))
		time.Sleep(time.Minute)
		if got := expo.arrivals(); got != 1 {
			t.Errorf("got %d arrivals, want 1", got)
		}
	})
}

func TestExpo_FallbackAfterARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		expo := &fakeExpo{deadAfter: time.Minute}
		options := []option{withExpo(expo), withExpoFallback(notifier.ChannelAPNs, 5*time.Minute, time.Hour)}
		w := newWorld(t, options...)
		w.accept(expoRequest("k"))
		for restart, want := range []int{1, 0} {
			time.Sleep(time.Second)
			w.stop()
			w = openWorld(t, w.path, options...)
			time.Sleep(2 * time.Minute)
			if got := w.provider.requestCount(); got != want || expo.pushCount() != 1 {
				t.Errorf("restart %d: got %d fallbacks after %d pushes, want %d after 1", restart+1, got, expo.pushCount(), want)
			}
		}
	})
}

// In a rolling deployment, the replacement starts before the old node sends its last push.
func TestExpo_FallbackAfterAnotherNodeStops(t *testing.T) {
	t.Parallel()
	runFleet(t, func(f *fleet) {
		expo := &fakeExpo{deadAfter: time.Minute}
		options := []option{withExpo(expo), withExpoFallback(notifier.ChannelSMS, 5*time.Minute, time.Hour)}
		old := f.addNode(nil, options...)
		f.addNode(nil, options...)
		time.Sleep(10 * time.Second)
		old.accept(expoRequest("k"))
		time.Sleep(time.Second)
		old.stop()
		time.Sleep(3 * time.Minute)
		if got := len(f.findArrivals("sms.main", "")); got != 1 || expo.pushCount() != 1 {
			f.t.Errorf("got %d fallbacks after %d pushes, want 1 after 1", got, expo.pushCount())
		}
	})
}

func TestExpo_NoRetryAfterTheFallbackIsCancelled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		expo := &failingExpo{reason: notifier.ReasonBadCredentials}
		w := newWorld(t, expo.install, withExpoFallback(notifier.ChannelAPNs, 5*time.Minute, time.Hour))
		w.provider.answer = func(context.Context, int, *channels.Call) channels.Result {
			return newResult(notifier.OutcomeNotSent, notifier.ReasonUnreachable)
		}
		expo.repairedAt = time.Now().Add(time.Second)
		req := expoRequest("k")
		w.accept(req)
		time.Sleep(20 * time.Second)
		var signOut notifier.Selection
		signOut.Tenant = "default"
		signOut.Recipient = req.Recipient
		acted, err := w.engine.CancelAll(t.Context(), signOut, notifier.Cancellation{Reason: notifier.ReasonOperator})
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
	req := expoRequest("k")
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
				w := newWorld(t, expo.install, withPolicy("alert", "order: send_first\nexpires_after: 1h\nchannels: [expo]\ndata: {n: {required: true}}\n"))
				expo.repairedAt = time.Now().Add(2 * time.Second)
				w.accept(req)
				time.Sleep(time.Second) // the push is sent, and its receipt is not read yet
				signOut := notifier.Selection{Tenant: "default", DryRun: tc.dryRun}
				signOut.Recipient = req.Recipient
				signOut.Channel = notifier.ChannelExpo
				signOut.Address = tc.address
				acted, err := w.engine.CancelAll(t.Context(), signOut, notifier.Cancellation{Reason: notifier.ReasonOperator})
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
