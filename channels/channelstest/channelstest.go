// Package channelstest is the conformance suite for channels. It injects provider
// and network faults on new and reused connections, and checks each result against
// the requests in the simulated provider's log.
//
// Describe a channel, its faults and their expected results in a [Subject], then
// call [Run].
package channelstest

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/simulate"
)

// Subject is a channel under test.
type Subject struct {
	Kind channels.Kind
	// Open returns a new sender for s that shares no connections with other senders.
	Open func(t *testing.T, s *simulate.Server) channels.Channel
	// Address returns the nth distinct valid address.
	Address func(s *simulate.Server, n int) notifier.Address
	// Fields holds the rendered template fields of a valid message.
	Fields map[string]any
	// Crowd is the number of concurrent sends in the test that blocks half of the requests
	// and checks that the rest still arrive. Zero means 40.
	Crowd int
	Cases []Case
	// Answers has a case for each provider response that the channel classifies. The
	// cases run in order on one sender.
	Answers []Case
}

// Case is a fault and its expected result.
type Case struct {
	// Name identifies the case, so that a channel can adjust a shared one. The subtest is named after Fault and Want.
	Name string
	// Fault is the failure that the simulated provider injects. It affects only the first
	// request, so if the channel wrongly retries, the retry succeeds and the test detects
	// it.
	Fault simulate.Fault
	// Want is the expected result. Its ProviderStatus and ProviderID are compared only if
	// set, and the actual status may continue with a colon and the provider's explanation.
	// The actual RetryAfter may be shorter by up to a minute per hour, because a
	// delay given as an HTTP date shrinks while the test runs.
	Want channels.Result
	// Also is an alternative acceptable result, for cases that depend on network
	// timing.
	Also *channels.Result
	// Received is the expected number of fully received requests: 1, or 0 if the
	// connection fails first.
	Received int
	// Fresh runs the case only on a new connection, instead of on both a new and a reused
	// one. Set it for faults that occur during connection setup.
	Fresh bool
	// Timeout limits the attempt. Leave it zero unless the case expects a timeout.
	Timeout time.Duration
	// Pause is how long the channel makes no request after the fault, as after a rejected password.
	Pause time.Duration
	// After, if set, makes additional assertions on the result.
	After func(t *testing.T, r channels.Result)
}

// ample is the default timeout, long enough that no attempt should reach it.
const ample = 2 * time.Minute

// Run runs the conformance suite against s.
func Run(t *testing.T, s Subject) {
	t.Helper()
	for _, c := range s.Cases {
		t.Run("new connection/"+describeCase(c), func(t *testing.T) {
			t.Parallel()
			s.runCase(t, c, false)
		})
		if c.Fresh {
			continue
		}
		t.Run("reused connection/"+describeCase(c), func(t *testing.T) {
			t.Parallel()
			s.runCase(t, c, true)
		})
	}
	for _, c := range []struct {
		name string
		test func(*testing.T)
	}{
		{"classifying provider responses", s.testResponses},
		{"a request that is vetoed just before it is written never reaches the provider", s.testBlockedRequest},
		{"vetoing some requests just before they are written does not affect concurrent requests", s.testBlockedConcurrently},
		{"the callback that can veto a request runs once per attempt", s.testSinglePreSendCheck},
		{"if the caller omits the required Guard argument, the sender reports that and makes no request", s.testMissingGuard},
		{"a call with a canceled context sends nothing", s.testCanceledContext},
		{"a message to an unreachable provider is reported as not sent", s.testUnreachable},
		{"any text can be the ID by which a message replaces an earlier one, and different texts do not collide", s.testCollapseIDs},
		{"building a message twice from the same template fields gives identical content", s.testDeterministicPrepare},
	} {
		t.Run(c.name, func(t *testing.T) { t.Parallel(); c.test(t) })
	}
}

type harness struct {
	t       *testing.T
	subject *Subject
	server  *simulate.Server
	sender  channels.Channel
	content notifier.Content
}

func (s *Subject) newHarness(t *testing.T) *harness {
	t.Helper()
	server, err := simulate.Start(simulate.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatalf("start the provider: %v", err)
	}
	t.Cleanup(func() {
		if err := server.Close(); err != nil {
			t.Errorf("close the provider: %v", err)
		}
	})
	content, err := s.Kind.Prepare(s.Fields)
	if err != nil {
		t.Fatalf("prepare %v: %v", s.Fields, err)
	}
	sender := s.Open(t, server)
	t.Cleanup(func() {
		if err := sender.Close(); err != nil {
			t.Errorf("close the sender: %v", err)
		}
	})
	return &harness{t: t, subject: s, server: server, sender: sender, content: content}
}

// newDelivery returns the nth test delivery. Only its time-based fields vary
// between calls.
func (b *harness) newDelivery(n int) *notifier.Delivery {
	b.t.Helper()
	address := b.subject.Address(b.server, n)
	if err := b.subject.Kind.CheckAddress(address); err != nil {
		b.t.Fatalf("address %d: %v", n, err)
	}
	channel := b.subject.Kind.Channel()
	key := fmt.Sprintf("order-%d", n)
	now := time.Now()
	return &notifier.Delivery{
		ID:         notifier.DeliveryID{Notification: notifier.NewID(now, uint16(n), [8]byte{byte(n >> 8), byte(n)}), Ordinal: 1},
		Tenant:     "default",
		Key:        key,
		Type:       "order_shipped",
		Recipient:  "u_1",
		Order:      notifier.OrderSendFirst,
		Lane:       notifier.Lane{Channel: channel, Account: "main", Priority: notifier.PriorityNormal},
		Address:    address,
		Content:    b.content,
		CollapseID: key,
		EffectKey:  notifier.EffectKey("default", key, channel, address.Value),
		AcceptedAt: now,
		SendAt:     now,
		ExpiresAt:  now.Add(time.Hour),
	}
}

// sendAttempt sends d once and fails the test if the channel retries internally.
func (b *harness) sendAttempt(d *notifier.Delivery, fence int64, timeout time.Duration, look func() error) channels.Result {
	b.t.Helper()
	if timeout == 0 {
		timeout = ample
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	g := &channels.Guard{BeforeSend: look}
	r := b.sender.Send(ctx, &channels.Call{Delivery: d, Fence: fence, Guard: g})
	if g.HiddenResend() {
		b.t.Errorf("fence %d: the channel attempted a second request", fence)
	}
	return r
}

// logEntries returns the provider's log lines for one attempt.
func (b *harness) logEntries(d *notifier.Delivery, fence int64) []simulate.Entry {
	var found []simulate.Entry
	for _, e := range b.server.Effects() {
		if e.Delivery == d.ID.String() && e.Fence == fence {
			found = append(found, e)
		}
	}
	return found
}

// runCase runs c on a new simulator. If warm is true, it first sends a message
// to open a connection.
func (s *Subject) runCase(t *testing.T, c Case, warm bool) {
	b := s.newHarness(t)
	if warm {
		b.mustSend(b.newDelivery(0), 1)
	}
	b.sendWithFault(c, b.newDelivery(1))
}

// testResponses checks how the channel classifies each provider response listed in
// s.Answers.
func (s *Subject) testResponses(t *testing.T) {
	if len(s.Answers) == 0 {
		t.Fatal("Subject.Answers is empty")
	}
	shared := s.newHarness(t)
	for i, c := range s.Answers {
		t.Run(describeCase(c), func(t *testing.T) {
			b := *shared
			if b.t = t; c.Fresh {
				b.sender = s.Open(t, b.server)
				defer b.sender.Close()
			}
			b.sendWithFault(c, b.newDelivery(i+1))
		})
	}
}

// sendWithFault sends d with c's fault and then without it. It checks both results and
// that both requests had the same IDs and content.
func (b *harness) sendWithFault(c Case, d *notifier.Delivery) {
	b.t.Helper()
	f := c.Fault
	f.Channel, f.Times = string(b.subject.Kind.Channel()), 1
	b.server.SetFaults([]simulate.Fault{f})
	got := b.sendAttempt(d, 1, c.Timeout, nil)
	first := b.logEntries(d, 1)
	b.checkResult(c, got, first)

	b.server.SetFaults(nil)
	time.Sleep(c.Pause)
	b.mustSend(d, 2)
	second := b.logEntries(d, 2)
	if again := b.logEntries(d, 1); len(again) != len(first) {
		b.t.Errorf("the first attempt had %d requests when it ended and has %d now", len(first), len(again))
	}
	if len(first) != 1 || len(second) != 1 {
		return // the failure is already reported, or no request was expected
	}
	type ids struct{ EffectKey, CollapseID, BodyHash string }
	if diff := cmp.Diff(ids{first[0].EffectKey, first[0].CollapseID, first[0].BodyHash},
		ids{second[0].EffectKey, second[0].CollapseID, second[0].BodyHash}); diff != "" {
		b.t.Errorf("the second attempt differs from the first (-first +second):\n%s", diff)
	}
}

// checkResult compares a result with c and with the provider's log.
func (b *harness) checkResult(c Case, got channels.Result, received []simulate.Entry) {
	b.t.Helper()
	want := c.Want
	if c.Also != nil && got.Outcome == c.Also.Outcome {
		want = *c.Also
	}
	if want.ProviderStatus == "" || strings.HasPrefix(got.ProviderStatus, want.ProviderStatus+": ") {
		want.ProviderStatus = got.ProviderStatus
	}
	if want.ProviderID == "" {
		want.ProviderID = got.ProviderID
	}
	if late := want.RetryAfter - got.RetryAfter; late > 0 && late <= want.RetryAfter/60 {
		want.RetryAfter = got.RetryAfter
	}
	if want.InvalidSince.IsZero() {
		want.InvalidSince = got.InvalidSince
	}
	want.Congested = want.Congested || got.Congested && got.Reason == notifier.ReasonThrottled // optional
	if c.Fault.Code == simulate.GoAwayUnprocessed {
		want.Draining = got.Draining // depends on whether the connection was new
	}
	if diff := cmp.Diff(want, got); diff != "" {
		b.t.Errorf("result (-want +got):\n%s", diff)
	}
	if len(received) != c.Received {
		b.t.Errorf("the provider received %d requests, want %d: %+v", len(received), c.Received, received)
	}
	b.checkAgainstLog(got, received)
	if c.After != nil {
		c.After(b.t, got)
	}
}

// checkAgainstLog checks that an outcome does not contradict the provider's log.
func (b *harness) checkAgainstLog(got channels.Result, received []simulate.Entry) {
	b.t.Helper()
	effects, maybe := 0, 0
	for _, e := range received {
		if e.TookEffect {
			effects++
		}
		if e.MayTakeEffect {
			maybe++
		}
	}
	switch got.Outcome {
	case notifier.OutcomeUnknown:
	case notifier.OutcomeSent:
		if effects != 1 {
			b.t.Errorf("the outcome is sent, and the provider's log has %d effects", effects)
		}
	case notifier.OutcomeRejected, notifier.OutcomeInvalidAddress:
		if effects != 0 {
			b.t.Errorf("the outcome is %v, and the provider's log has %d effects", got.Outcome, effects)
		}
	case notifier.OutcomeNotSent:
		if maybe != 0 {
			b.t.Errorf("the outcome is not_sent, and the provider's log has %d requests that may take effect", maybe)
		}
	}
}

func (b *harness) mustSend(d *notifier.Delivery, fence int64) {
	b.t.Helper()
	got := b.sendAttempt(d, fence, 0, nil)
	if got.Outcome != notifier.OutcomeSent {
		b.t.Fatalf("fence %d: got %+v, want sent", fence, got)
	}
	if n := len(b.logEntries(d, fence)); n != 1 {
		b.t.Fatalf("fence %d: the provider received %d requests, want 1", fence, n)
	}
}

func runConcurrently(n int, f func(i int)) {
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { f(i) })
	}
	wg.Wait()
}
