package outages

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// smtpKind has the default timeout of email.
type smtpKind struct{ deliverytest.FakeKind }

func (smtpKind) SendTimeout() time.Duration { return 12 * time.Minute }

// slowOnceChannel responds to its first call only after a delay, and to the others at once.
type slowOnceChannel struct {
	delay time.Duration
	calls atomic.Int32
}

func (c *slowOnceChannel) Send(ctx context.Context, call *channels.Call) channels.Result {
	if call.Guard.Pass() != nil {
		return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonGate}
	}
	if c.calls.Add(1) == 1 {
		select {
		case <-ctx.Done():
			return channels.Result{Reason: notifier.ReasonTimeOut}
		case <-time.After(c.delay):
		}
	}
	return channels.Result{Outcome: notifier.OutcomeSent}
}

func (*slowOnceChannel) Close() error { return nil }

func TestSendTimeout_FitsTheLifetime(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		policy string
		delay  time.Duration
		calls  int32
	}{
		"hung connection":         {"channels: [email]", time.Hour, 2},
		"slow server":             {"channels: [email]", time.Minute, 1},
		"timeout ends the email":  {"channels: [email]\nretry: {max_unknown: 1}", 4 * time.Minute, 1},
		"timeout from the policy": {"channels: [{channel: email, send_timeout: 12m}]", 4 * time.Minute, 1},
	} {
		channel := &slowOnceChannel{delay: tc.delay}
		deliverytest.RunScenario(t, name, "order: send_first\nexpires_after: 5m\n"+tc.policy, func(s *deliverytest.Scenario) {
			s.WantEnd(s.Submit(deliverytest.NoteRequest("k")), "sent")
			if got := channel.calls.Load(); got != tc.calls {
				s.T.Errorf("got %d calls, want %d", got, tc.calls)
			}
		}, func(_ *testing.T, c *delivery.Config) {
			c.Kinds[notifier.ChannelEmail] = smtpKind{deliverytest.FakeKind{Name: notifier.ChannelEmail}}
			c.Accounts[notifier.ChannelEmail] = map[string]delivery.Account{"main": {Channel: channel}}
		})
	}
}
