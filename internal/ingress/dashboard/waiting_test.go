package dashboard_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/waiting"
	"github.com/notifier/notifier/internal/testkit"
)

func wantNoText(t *testing.T, page response, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if got := page.text("main"); strings.Contains(got, text) {
			t.Errorf("the page contains %q: %s", text, got)
		}
	}
}

func TestOverview_OutageNamesWaitingTypes(t *testing.T) {
	t.Parallel()
	// These outages are reported only after the account has stalled, which takes 25 seconds.
	slow := map[string]simulate.Fault{
		"hang": {Channel: "email", Kind: simulate.FaultHang},
		"421":  {Channel: "email", Kind: simulate.FaultReply, Stage: simulate.StageConnect, Status: 421, Reason: "4.3.2 Service not available"},
	}
	for ledger, start := range map[string]func(*testing.T) []*shop{
		"sqlite":   func(t *testing.T) []*shop { return []*shop{startShop(t)} },
		"postgres": startShopNodes,
	} {
		t.Run(ledger+"/stopped", func(t *testing.T) {
			t.Parallel()
			nodes := start(t)
			_ = nodes[0].providers.Close()
			checkWaitingTypes(t, nodes)
		})
		for name, fault := range slow {
			t.Run(ledger+"/"+name, func(t *testing.T) {
				testkit.RequireThorough(t)
				t.Parallel()
				nodes := start(t)
				defer nodes[0].providers.Close() // ends the hanging requests before the nodes drain
				nodes[0].providers.SetFaults([]simulate.Fault{fault})
				checkWaitingTypes(t, nodes)
			})
		}
	}
}

// checkWaitingTypes sends emails for two tenants during an outage, and checks what each API key sees on each node.
func checkWaitingTypes(t *testing.T, nodes []*shop) {
	for i := range 12 {
		node := nodes[i%len(nodes)]
		for _, typ := range []string{"news", "receipt", "statement"} {
			node.enqueue(apiKey, typ, fmt.Sprint(typ, i))
		}
		if i < 5 {
			node.enqueue(bankAppKey, "pin", fmt.Sprint("pin", i))
		}
	}
	const affects = "Affects news (12 waiting), receipt (12 waiting) and statement (12 waiting)"
	for _, node := range nodes {
		support := node.signInWith(t, supportKey)
		page := support.awaitText(t, "/", "email.main stopped sending", "36 deliveries are waiting", affects)
		wantNoText(t, page, "pin (", "pin deliver", "41 deliveries", "circuit breaker", "no status code", "rate limiting")
		if got := support.get(t, page.link("View deliveries")).countRows(); got != 12 {
			t.Errorf("the link of a type lists %d notifications, want 12", got)
		}
		page = node.signInWith(t, bankKey).awaitText(t, "/", "5 deliveries are waiting", "Affects pin (5 waiting)")
		wantNoText(t, page, "news", "receipt", "statement", "36 deliveries", "41 deliveries")
		page = node.signInWith(t, ordersKey).awaitText(t, "/", "email.main stopped sending")
		wantNoText(t, page, "Affects", "are waiting")
		page = node.signIn(t).awaitText(t, "/", "41 deliveries are waiting across all tenants", affects)
		wantNoText(t, page, "pin (", "pin deliver")
	}
}

// slowQueue takes two seconds to count the waiting deliveries.
type slowQueue struct {
	dashboard.Inspector
	err error
}

func (q slowQueue) CountWaiting(context.Context, notifier.Channel, string) ([]waiting.Count, error) {
	time.Sleep(2 * time.Second)
	return []waiting.Count{{Tenant: calls.DefaultTenant, Type: "receipt", Deliveries: 300_000}}, q.err
}

func TestOverview_DoesNotWaitForLongQueue(t *testing.T) {
	t.Parallel()
	for want, err := range map[string]error{"receipt (300,000 waiting)": nil, "could not be counted": errors.New("timeout")} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(t)
			f.accounts = []alarm.AccountView{smsAccount("main", alarm.AccountStopped)}
			cfg := f.config()
			cfg.Inspector = slowQueue{cfg.Inspector, err}
			s := newSite(cfg)
			s.get(t, "/").wantText(t, http.StatusOK, "sms.main stopped sending", "still being counted")
			time.Sleep(3 * time.Second)
			s.get(t, "/").wantText(t, http.StatusOK, want)
		})
	}
}

// failedFirstCount fails its first count after a delay, and then counts at once.
type failedFirstCount struct {
	dashboard.Inspector
	delay  time.Duration
	failed atomic.Bool
}

func (q *failedFirstCount) CountWaiting(context.Context, notifier.Channel, string) ([]waiting.Count, error) {
	if !q.failed.Swap(true) {
		time.Sleep(q.delay)
		return nil, errors.New("timeout")
	}
	return []waiting.Count{{Tenant: calls.DefaultTenant, Type: "receipt", Deliveries: 12}}, nil
}

func TestOverview_PacesFailedCount(t *testing.T) {
	t.Parallel()
	for delay, pause := range map[time.Duration]time.Duration{0: 3 * time.Second, 5 * time.Second: 20 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(t)
			f.accounts = []alarm.AccountView{smsAccount("main", alarm.AccountStopped)}
			cfg := f.config()
			cfg.Inspector = &failedFirstCount{Inspector: cfg.Inspector, delay: delay}
			s := newSite(cfg)
			s.get(t, "/")
			time.Sleep(delay + pause - time.Second)
			s.get(t, "/").wantText(t, http.StatusOK, "could not be counted")
			time.Sleep(time.Second)
			s.get(t, "/").wantText(t, http.StatusOK, "receipt (12 waiting)")
		})
	}
}

// slowBacklog takes a second to summarize the queue.
type slowBacklog struct{ dashboard.Engine }

func (slowBacklog) Backlog(context.Context) ([]ledger.Backlog, error) {
	time.Sleep(time.Second)
	return []ledger.Backlog{{Channel: notifier.ChannelSMS, State: notifier.StatePending, Count: 300_000}}, nil
}

func TestOverview_WaitsForQueueSummaryExceptInOutage(t *testing.T) {
	t.Parallel()
	const counted = "Queue depth 300,000"
	for state, first := range map[alarm.AccountState]string{
		alarm.AccountWorking: counted,
		alarm.AccountStopped: "The queue is still being counted.",
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(t)
			f.accounts = []alarm.AccountView{{Channel: notifier.ChannelSMS, Name: "main", State: state}}
			cfg := f.config()
			cfg.Engine = slowBacklog{cfg.Engine}
			cfg.Inspector = slowQueue{Inspector: cfg.Inspector}
			s, began := newSite(cfg), time.Now()
			page := s.get(t, "/")
			if took := time.Since(began); first != counted && took >= 200*time.Millisecond {
				t.Errorf("the overview of an outage took %s", took)
			}
			page.wantText(t, http.StatusOK, first)
			wantNoText(t, page, "could not be read")
			time.Sleep(2 * time.Second)
			s.get(t, "/").wantText(t, http.StatusOK, counted)
		})
	}
}

func TestOverview_CountsOneAccountAtATime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t)
		f.accounts = []alarm.AccountView{smsAccount("main", alarm.AccountStopped), smsAccount("spare", alarm.AccountStopped)}
		cfg := f.config()
		cfg.Inspector = slowQueue{Inspector: cfg.Inspector}
		s := newSite(cfg)
		for counted := range 3 {
			if text := s.get(t, "/").text("main"); strings.Count(text, "receipt (300,000 waiting)") != counted {
				t.Errorf("want the counts of %d accounts: %s", counted, text)
			}
			time.Sleep(2100 * time.Millisecond)
		}
	})
}

// The count of a failing type lags, so it gives way to another count of the same deliveries. The fake's count is 10.
func TestOverview_CountsFailingTypeOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		overview := func(f *fake, reason notifier.Reason) response {
			cfg := f.config()
			cfg.Engine = talliedEngine{cfg.Engine, failingTypes{"login_code": reason}}
			return newSite(cfg).get(t, "/")
		}
		f := newFake(t)
		f.unresolved = []ledger.UnresolvedGroup{{Type: "login_code", Channel: notifier.ChannelSMS, State: notifier.StateRejected,
			Reason: notifier.ReasonRefused, Count: 12, Hour: time.Now(), Oldest: time.Now()}}
		page := overview(f, notifier.ReasonRefused)
		page.wantText(t, http.StatusOK, "login_code is failing on sms, most recently just now", "12 login_code deliveries failed")
		wantNoText(t, page, "10 deliveries")
		overview(f, notifier.ReasonBadContent).wantText(t, http.StatusOK, "10 deliveries failed")

		f = newFake(t)
		f.accounts = []alarm.AccountView{smsAccount("main", alarm.AccountStopped)}
		f.waiting = map[string][]waiting.Count{"sms.main": {{Tenant: calls.DefaultTenant, Type: "login_code", Deliveries: 12}}}
		page = overview(f, notifier.ReasonBreaker)
		page.wantText(t, http.StatusOK, "Affects login_code (12 waiting) 12", "login_code is failing on sms")
		wantNoText(t, page, "10 deliveries")
	})
}
