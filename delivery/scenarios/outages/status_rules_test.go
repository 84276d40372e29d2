package outages

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// watchedSite is an engine with one push account that has the default limits. It is also that account's provider.
type watchedSite struct {
	statusWatcher
	world    *deliverytest.World
	cfg      *delivery.Config
	accepted int

	mu sync.Mutex
	// The provider sends quota more messages, and then responds with fault.
	quota int
	fault channels.Result
}

const (
	unlimitedQuota = 1 << 30

	pushHasStopped = "Deliveries on apns are waiting for an account that has stopped sending"
	pushIsFailing  = "A message type is failing on apns"
	pushKeyRevoked = "A provider rejects the credentials of an account on apns; fix the credentials, then reload or send a message"
)

func runWatchedSite(t *testing.T, name string, fault channels.Result, test func(*watchedSite), opts ...deliverytest.Option) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			s := &watchedSite{fault: fault}
			s.world = deliverytest.NewWorld(t, append([]deliverytest.Option{s.configure}, opts...)...)
			s.statusWatcher = watchStatus(t, s.world.Engine)
			test(s)
		})
	})
}

func (s *watchedSite) configure(c *delivery.Config, policies map[string]string) {
	const push = "data: {n: {required: true}}\nchannels: [apns]\norder: send_first\n"
	const invoice = push + "expires_after: 24h\n"
	clear(policies)
	policies["invoice"] = invoice
	policies["code"] = push + "expires_after: 30s\npriority: high\n"
	policies["dropping"] = invoice + "caps: [{name: drops, scope: tenant, limit: 1, window: 24h}]\n"
	policies["pausing"] = invoice + "caps: [{name: pauses, scope: tenant, limit: 1, window: 24h, then: pause}]\n"
	c.Accounts[notifier.ChannelAPNs]["shop"] = deliverytest.AccountWithDefaults(s)
	s.cfg = c
}

func (s *watchedSite) Close() error { return nil }

func (s *watchedSite) Send(_ context.Context, c *channels.Call) channels.Result {
	if c.Guard.Pass() != nil {
		return deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonGate)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.quota == 0 {
		return s.fault
	}
	s.quota--
	return channels.Result{Outcome: notifier.OutcomeSent}
}

func (s *watchedSite) setQuota(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.quota = n
}

// submit accepts n messages for new devices, and waits until their first attempts have been counted.
func (s *watchedSite) submit(n int, typ, tenant string) {
	for range n {
		s.accepted++
		req := deliverytest.NewRequest(typ, deliverytest.NumberedKey(s.accepted))
		req.Tenant = tenant
		req.To[notifier.ChannelAPNs] = []notifier.Address{{Value: fmt.Sprint("token-", s.accepted)}}
		s.world.Accept(req)
	}
	time.Sleep(status.Interval)
}

func TestStatus_Throttling(t *testing.T) {
	t.Parallel()
	overQuota := channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, AccountWide: true}
	sendFiveAMinute := func(s *watchedSite) {
		for range 3 {
			s.setQuota(5)
			time.Sleep(status.Interval)
			s.wantFor(time.Minute-status.Interval, "")
		}
	}
	runWatchedSite(t, "a quota per minute, then per day", overQuota, func(s *watchedSite) {
		s.submit(80, "invoice", "default")
		sendFiveAMinute(s)
		time.Sleep(80 * time.Second)
		s.wantFor(2*time.Minute, pushHasStopped)
		if age := time.Since(s.world.Engine.AccountViews()[0].Since); age < 3*time.Minute {
			s.t.Errorf("the outage began %s ago, want the time of its first failure", age)
		}
		sendFiveAMinute(s)
	})
}

func TestStatus_RefusedSender(t *testing.T) {
	t.Parallel()
	refusal := channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials, AddressOnly: true}
	runWatchedSite(t, "first attempts", refusal, func(s *watchedSite) {
		s.submit(4, "invoice", "default")
		s.wantFor(status.Interval, pushIsFailing)
		time.Sleep(time.Minute)
		s.setQuota(unlimitedQuota)
		s.submit(3, "invoice", "default")
		s.wantFor(time.Minute, "")
	})
	runWatchedSite(t, "retries", refusal, func(s *watchedSite) {
		s.submit(2, "invoice", "default")
		s.wantFor(5*time.Minute, "")
	})
	deferral := channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, AddressOnly: true, Routine: true}
	runWatchedSite(t, "greylisting", deferral, func(s *watchedSite) {
		s.submit(10, "invoice", "default")
		s.wantFor(time.Minute, "")
	})
}

func TestStatus_DismissedLiveActivities(t *testing.T) {
	t.Parallel()
	dismissed := channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonInvalidAddress, Routine: true}
	runWatchedSite(t, "every activity", dismissed, func(s *watchedSite) {
		s.submit(40, "invoice", "default")
		s.wantFor(2*time.Minute, "")
		if view := s.world.Engine.AccountViews()[0]; view.State == alarm.AccountRejecting {
			s.t.Errorf("got %+v, want a healthy account", view)
		}
	})
	runWatchedSite(t, "before an outage", dismissed, func(s *watchedSite) {
		s.submit(40, "invoice", "default")
		s.mu.Lock()
		s.fault = channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonForbiddenAddress}
		s.mu.Unlock()
		s.submit(5, "invoice", "default")
		s.wantFor(time.Minute, pushIsFailing)
	})
}

func TestStatus_RejectedCredentials(t *testing.T) {
	t.Parallel()
	rejection := deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonBadCredentials)
	expireCode := func(s *watchedSite) {
		s.submit(1, "code", "default")
		s.wantFor(status.Interval, pushHasStopped)
		time.Sleep(time.Minute)
	}
	runWatchedSite(t, "until a success", rejection, func(s *watchedSite) {
		expireCode(s)
		s.wantFor(6*time.Minute, pushKeyRevoked)
		s.setQuota(unlimitedQuota)
		s.submit(1, "code", "default")
		s.wantFor(time.Minute, "")
	})
	runWatchedSite(t, "until a reload", rejection, func(s *watchedSite) {
		expireCode(s)
		s.wantFor(status.Interval, pushKeyRevoked)
		commit, err := delivery.PrepareReload(s.t.Context(), s.world.Engine.Engine, s.cfg.Policies, s.cfg.Templates, s.cfg.Accounts)
		if err != nil {
			s.t.Fatal(err)
		}
		commit()
		s.wantFor(time.Minute, "")
		expireCode(s) // the reload has not fixed them
		s.wantFor(status.Interval, pushKeyRevoked)
	})
	// Another node's success would not end the report.
	runWatchedSite(t, "with a shared ledger", rejection, func(s *watchedSite) {
		expireCode(s)
		s.wantFor(time.Minute, "")
	}, func(c *delivery.Config, _ map[string]string) { c.SoleOwner = false })
}

func TestStatus_RestrictedAccount(t *testing.T) {
	t.Parallel()
	outage := deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonBadCredentials)
	for _, c := range []struct {
		name, tenant string
		fault        channels.Result
		want         string
	}{
		{"the site's outage", "default", outage, pushHasStopped},
		{"a customer's outage", "acme", outage, ""},
		{"a second brand's failures", "acme", deliverytest.NewResult(notifier.OutcomeRejected, notifier.ReasonRefused), pushIsFailing},
	} {
		restrict := func(cfg *delivery.Config, _ map[string]string) {
			a := cfg.Accounts[notifier.ChannelAPNs]["shop"]
			a.Tenants = &[]string{c.tenant}
			cfg.Accounts[notifier.ChannelAPNs]["shop"] = a
		}
		runWatchedSite(t, c.name, c.fault, func(s *watchedSite) {
			s.submit(5, "invoice", c.tenant)
			s.wantFor(time.Minute, c.want)
		}, restrict)
	}
}

// A cap that drops everything looks like contained abuse, so only one that pauses is reported.
func TestStatus_FullCap(t *testing.T) {
	t.Parallel()
	for typ, want := range map[string]string{"dropping": "", "pausing": "A frequency cap has paused a message type"} {
		runWatchedSite(t, typ, channels.Result{}, func(s *watchedSite) {
			s.setQuota(unlimitedQuota)
			s.submit(20, typ, "default")
			s.wantFor(time.Minute, want)
		})
	}
}
