package deliverytest

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
)

// Scenario is an engine with the accounts apns.shop, email.main and email.backup, whose
// providers share one log. It runs on a fake clock that starts at midnight UTC.
type Scenario struct {
	*World
	Start time.Time

	mu        sync.Mutex
	responses []Response
	Calls     []LoggedCall
	// Window and scope are the values that the accounts return from their channels.Keyed methods.
	Window time.Duration
	Scope  string
}

// Response is the scripted result of one provider call. Unscripted calls succeed at once.
type Response struct {
	channels.Result
	// connect is the delay before the request is sent, and wait the delay before the response.
	connect, wait time.Duration
}

// LoggedCall is one request in a Scenario's log.
type LoggedCall struct {
	Name string // idempotency key and account
	at   time.Duration
}

// These are the usual scripted responses.
var (
	RespondOK         = Response{Result: channels.Result{Outcome: notifier.OutcomeSent}}
	RespondLost       = Response{Result: channels.Result{Reason: notifier.ReasonReplyLost}}
	RespondRefused    = Response{Result: channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonRefused}}
	RespondTransient  = Response{Result: channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonRefused, NotFinal: true}}
	RespondBadContent = Response{Result: channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonBadContent}}
)

// RespondRetryAfter returns the response of an unreachable provider that sets the delay of the retry.
func RespondRetryAfter(d time.Duration) Response {
	return Response{Result: channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonUnreachable, RetryAfter: d}}
}

// After delays the response by d.
func (r Response) After(d time.Duration) Response { r.wait = d; return r }

// ConnectingFor delays the request by d, before it passes the gate.
func (r Response) ConnectingFor(d time.Duration) Response { r.connect = d; return r }

// RunScenario runs a subtest in which the type "note" has the given policy.
func RunScenario(t *testing.T, name, policy string, test func(*Scenario), configure ...func(*testing.T, *delivery.Config)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			s := &Scenario{Start: time.Now(), Window: 20 * time.Second}
			s.World = NewWorld(t, WithPolicy("note", policy+"\ndata: {n: {required: true}}\n"), func(c *delivery.Config, _ map[string]string) {
				c.Kinds[notifier.ChannelEmail] = FakeKind{notifier.ChannelEmail}
				c.Accounts = map[notifier.Channel]map[string]delivery.Account{
					notifier.ChannelAPNs:  {"shop": {Channel: s}},
					notifier.ChannelEmail: {"main": {Channel: s}, "backup": {Channel: s}},
				}
				for _, f := range configure {
					f(t, c)
				}
			})
			test(s)
		})
	})
}

// WithLock runs f under the lock that guards the scenario's fields.
func (s *Scenario) WithLock(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *Scenario) Send(_ context.Context, c *channels.Call) channels.Result {
	r := RespondOK
	s.WithLock(func() {
		if len(s.responses) > 0 {
			r, s.responses = s.responses[0], s.responses[1:]
		}
	})
	time.Sleep(r.connect)
	if c.Guard.Pass() != nil {
		return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonGate}
	}
	s.WithLock(func() {
		s.Calls = append(s.Calls, LoggedCall{c.Delivery.Key + ":" + c.Delivery.Lane.Account, time.Since(s.Start)})
	})
	time.Sleep(r.wait)
	return r.Result
}

func (s *Scenario) Close() error { return nil }

func (s *Scenario) KeyWindow() (window time.Duration, scope string) {
	s.WithLock(func() { window, scope = s.Window, s.Scope })
	return window, scope
}

// ScriptResponses sets the results of the next provider calls.
func (s *Scenario) ScriptResponses(r ...Response) { s.WithLock(func() { s.responses = r }) }

// Submit accepts a request and lets the engine run until it is idle.
func (s *Scenario) Submit(req notifier.Request) notifier.ID {
	s.T.Helper()
	defer synctest.Wait()
	return s.Accept(req).ID
}

// RedriveFirst redrives a notification's first delivery.
func (s *Scenario) RedriveFirst(id notifier.ID) error {
	_, _, err := s.Engine.Redrive(s.T.Context(), "default", notifier.Redrive{ID: notifier.DeliveryID{Notification: id}, By: "ann"})
	return err
}

// WantStates waits until the engine is idle, and checks the result of DescribeStates.
func (s *Scenario) WantStates(id notifier.ID, want string) {
	s.T.Helper()
	synctest.Wait()
	n, err := s.Engine.Notification(s.T.Context(), "default", id)
	if err != nil {
		s.T.Fatal(err)
	}
	if got := DescribeStates(n); got != want {
		s.T.Errorf("%s is %q, want %q", n.Key, got, want)
	}
}

// WantEnd is like WantStates but first waits for the notification to end.
func (s *Scenario) WantEnd(id notifier.ID, want string) {
	s.T.Helper()
	ctx, cancel := context.WithTimeout(s.T.Context(), 5*time.Minute)
	defer cancel()
	if err := s.Engine.Wait(ctx, "default", id); err != nil {
		s.T.Error(err)
	}
	s.WantStates(id, want)
}

// WantCalls checks the providers' log, and that the final call started between last and last plus two seconds.
func (s *Scenario) WantCalls(want string, last time.Duration) {
	s.T.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	var names []string
	var at time.Duration
	for _, c := range s.Calls {
		names, at = append(names, c.Name), c.at
	}
	if got := strings.Join(names, " "); got != want || at < last || at > last+2*time.Second {
		s.T.Errorf("calls %q, the last at %s; want %q, the last at %s", got, at, want, last)
	}
}

func (s *Scenario) Receipts(url string, h http.Header, body []byte) ([]notifier.Receipt, error) {
	return ReceiptProvider{}.Receipts(url, h, body)
}
