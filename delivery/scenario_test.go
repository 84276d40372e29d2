package delivery_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
)

// scenario is an engine with the accounts apns.shop, email.main and email.backup, whose
// providers share one log. It runs on a fake clock that starts at midnight UTC.
type scenario struct {
	*world
	start time.Time

	mu        sync.Mutex
	responses []response
	calls     []loggedCall
	// window and scope are the values that the accounts return from their channels.Keyed methods.
	window time.Duration
	scope  string
}

// response is the scripted result of one provider call. Unscripted calls succeed at once.
type response struct {
	channels.Result
	// connect is the delay before the request is sent, and wait the delay before the response.
	connect, wait time.Duration
}

type loggedCall struct {
	name string // idempotency key and account
	at   time.Duration
}

var (
	respondOK         = response{Result: channels.Result{Outcome: notifier.OutcomeSent}}
	respondLost       = response{Result: channels.Result{Reason: notifier.ReasonReplyLost}}
	respondRefused    = response{Result: channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonRefused}}
	respondTransient  = response{Result: channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonRefused, NotFinal: true}}
	respondBadContent = response{Result: channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonBadContent}}
)

func respondRetryAfter(d time.Duration) response {
	return response{Result: channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonUnreachable, RetryAfter: d}}
}

func (r response) after(d time.Duration) response         { r.wait = d; return r }
func (r response) connectingFor(d time.Duration) response { r.connect = d; return r }

// runScenario runs a subtest in which the type "note" has the given policy.
func runScenario(t *testing.T, name, policy string, test func(*scenario), configure ...func(*testing.T, *delivery.Config)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			s := &scenario{start: time.Now(), window: 20 * time.Second}
			s.world = newWorld(t, withPolicy("note", policy+"\ndata: {n: {required: true}}\n"), func(c *delivery.Config, _ map[string]string) {
				c.Kinds[notifier.ChannelEmail] = fakeKind{notifier.ChannelEmail}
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

func (s *scenario) withLock(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *scenario) Send(_ context.Context, c *channels.Call) channels.Result {
	r := respondOK
	s.withLock(func() {
		if len(s.responses) > 0 {
			r, s.responses = s.responses[0], s.responses[1:]
		}
	})
	time.Sleep(r.connect)
	if c.Guard.Pass() != nil {
		return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonGate}
	}
	s.withLock(func() {
		s.calls = append(s.calls, loggedCall{c.Delivery.Key + ":" + c.Delivery.Lane.Account, time.Since(s.start)})
	})
	time.Sleep(r.wait)
	return r.Result
}

func (s *scenario) Close() error { return nil }

func (s *scenario) KeyWindow() (window time.Duration, scope string) {
	s.withLock(func() { window, scope = s.window, s.scope })
	return window, scope
}

// scriptResponses sets the results of the next provider calls.
func (s *scenario) scriptResponses(r ...response) { s.withLock(func() { s.responses = r }) }

// noteRequest returns a request with a push and an email address.
func noteRequest(key string) notifier.Request {
	req := newRequest("note", key)
	req.To[notifier.ChannelEmail] = []notifier.Address{{Value: "ann@example.com"}}
	return req
}

// send accepts a request and lets the engine run until it is idle.
func (s *scenario) send(req notifier.Request) notifier.ID {
	s.t.Helper()
	defer synctest.Wait()
	return s.accept(req).ID
}

func (s *scenario) redriveFirst(id notifier.ID) error {
	_, _, err := s.engine.Redrive(s.t.Context(), "default", notifier.Redrive{ID: notifier.DeliveryID{Notification: id}, By: "ann"})
	return err
}

func describeStates(n *notifier.Notification) string {
	var states []string
	for _, d := range n.Deliveries {
		states = append(states, strings.TrimSpace(fmt.Sprint(d.State, " ", d.Reason)))
	}
	return strings.Join(states, ", ")
}

func (s *scenario) wantStates(id notifier.ID, want string) {
	s.t.Helper()
	synctest.Wait()
	n, err := s.engine.Notification(s.t.Context(), "default", id)
	if err != nil {
		s.t.Fatal(err)
	}
	if got := describeStates(n); got != want {
		s.t.Errorf("%s is %q, want %q", n.Key, got, want)
	}
}

// wantEnd is like wantStates but first waits for the notification to end.
func (s *scenario) wantEnd(id notifier.ID, want string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 5*time.Minute)
	defer cancel()
	if err := s.engine.Wait(ctx, "default", id); err != nil {
		s.t.Error(err)
	}
	s.wantStates(id, want)
}

// wantCalls checks the providers' log, and that the final call started between last and last plus two seconds.
func (s *scenario) wantCalls(want string, last time.Duration) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	var names []string
	var at time.Duration
	for _, c := range s.calls {
		names, at = append(names, c.name), c.at
	}
	if got := strings.Join(names, " "); got != want || at < last || at > last+2*time.Second {
		s.t.Errorf("calls %q, the last at %s; want %q, the last at %s", got, at, want, last)
	}
}
