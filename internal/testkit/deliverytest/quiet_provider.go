package deliverytest

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// QuietProvider supports lookups, receipts and idempotency keys.
type QuietProvider struct {
	ReceiptProvider
	Run    *QuietRun
	Phases []FaultPhase
}

// QuietKeyWindow is how long a QuietProvider recognizes an idempotency key by default.
const QuietKeyWindow = 20 * time.Minute

func (p QuietProvider) KeyWindow() (time.Duration, string) {
	if p.Run.IgnoresKeys {
		return 0, ""
	}
	return cmp.Or(p.Run.KeyWindow, QuietKeyWindow), "scope"
}

func (p QuietProvider) Lookup(_ context.Context, d *notifier.Delivery, _ time.Time) (channels.Found, error) {
	p.Run.Lookups.Add(1)
	p.Run.Mu.Lock()
	defer p.Run.Mu.Unlock()
	if arrivedAt := p.Run.Messages[d.Key].ArrivedAt; arrivedAt.IsZero() || time.Since(arrivedAt) < p.Run.ListedAfter {
		return channels.Found{AskAgain: p.Run.ListedAfter}, nil
	}
	return channels.Found{Sent: true}, nil
}

func (p QuietProvider) Send(ctx context.Context, c *channels.Call) channels.Result {
	if err := c.Guard.Pass(); err != nil {
		return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonGate}
	}
	return AwaitResponse(ctx, p.respond(c.Delivery))
}

func (p QuietProvider) respond(d *notifier.Delivery) channels.Result {
	r := p.Run
	r.Mu.Lock()
	defer r.Mu.Unlock()
	phase := FaultPhase{Result: channels.Result{Outcome: notifier.OutcomeSent}}
	current := slices.IndexFunc(p.Phases, func(f FaultPhase) bool { return time.Since(r.Start) < f.Until })
	m := r.Messages[d.Key]
	switch {
	case strings.HasPrefix(d.Type, "broken"), m.Requests < m.Failures:
		phase.Result = Result500
	case current >= 0 && r.random.IntN(100) < cmp.Or(p.Phases[current].Percent, 100):
		phase = p.Phases[current]
		p.Phases[current].countFailure()
	}
	if phase.Result.Outcome != notifier.OutcomeNotSent && d.Lane.Channel != notifier.ChannelAPNs {
		m.Requests++
	}
	if (phase.Arrives || phase.Result.Outcome == notifier.OutcomeSent) && m.ArrivedAt.IsZero() {
		m.ArrivedAt = time.Now()
	}
	return phase.Result
}

// checkedProvider has a live check, whose result QuietOutage.check decides.
type checkedProvider struct{ QuietProvider }

func (p checkedProvider) CheckOutage(ctx context.Context) error {
	p.Run.Checks.Add(1)
	send := channels.Result{Outcome: notifier.OutcomeSent}
	if i := slices.IndexFunc(p.Phases, func(f FaultPhase) bool { return time.Since(p.Run.Start) < f.Until }); i >= 0 {
		send = p.Phases[i].Result
	}
	if AwaitResponse(ctx, p.Run.Check(send)).Outcome == notifier.OutcomeUnknown {
		return errors.New("provider_error: 503 20503")
	}
	return nil
}

const providerLatency = 200 * time.Millisecond

// AwaitResponse returns res after the provider's latency, or after the timeout if res is a lost reply.
func AwaitResponse(ctx context.Context, res channels.Result) channels.Result {
	if res.Reason == notifier.ReasonReplyLost {
		<-ctx.Done()
	} else {
		time.Sleep(providerLatency)
	}
	return res
}
