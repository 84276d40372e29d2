package events

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/webhook"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/feed"
)

const (
	eventsPerWebhook = 100
	pushTimeout      = 30 * time.Second
	// pushLease is the lease on sending a tenant's webhooks, and so the delay if the node that holds it crashes.
	pushLease = 5 * time.Second

	firstRetry    = 500 * time.Millisecond
	maxRetry      = time.Minute
	maxRetryAfter = feed.MaxPushDelay
)

// Webhook is the receiver of a tenant's events. Without a URL, events are not pushed.
type Webhook struct {
	URL          string
	Secret       string
	AllowPrivate bool
	Proxy        string
}

// pusher posts one tenant's events in order, at least once.
type pusher struct {
	tenant   string
	ledger   store.EventLog
	target   atomic.Pointer[target]
	failures prometheus.Counter
	log      *slog.Logger
	due      chan struct{}

	headStart headStart
	now       func() time.Time
}

// target is a webhook with the sender that signs its requests.
type target struct {
	Webhook
	sender *webhook.Sender
}

func newTarget(hook Webhook) (*target, error) {
	sender, err := webhook.New(webhook.Config{
		AccountConfig: channels.AccountConfig{AllowPrivate: hook.AllowPrivate, Proxy: hook.Proxy},
		Secrets:       map[string][]string{"default": {hook.Secret}},
	})
	return &target{hook, sender}, err
}

func (s *Service) newPusher(tenant string, hook Webhook) (*pusher, error) {
	t, err := newTarget(hook)
	if err != nil {
		return nil, err
	}
	p := &pusher{tenant: tenant, ledger: s.ledger, due: make(chan struct{}, 1), now: time.Now,
		failures: s.metrics.pushFailures.WithLabelValues(tenant), log: s.log.With("tenant", tenant)}
	p.target.Store(t)
	return p, nil
}

// PrepareWebhooks returns a function that applies new settings to the existing webhooks. It
// neither adds nor removes any. Requests in flight finish with their old settings.
func (s *Service) PrepareWebhooks(tenants map[string]Webhook) (commit func(), err error) {
	changed := map[*pusher]*target{}
	for tenant, p := range s.pushers {
		if hook := tenants[tenant]; hook.URL != "" && hook != p.target.Load().Webhook {
			if changed[p], err = newTarget(hook); err != nil {
				return nil, fmt.Errorf("open the event webhook of tenant %q: %w", tenant, err)
			}
		}
	}
	return func() {
		for p, next := range changed {
			_ = p.target.Swap(next).sender.Close() // closes only idle connections
			p.log.Info("event webhook updated")
		}
	}, nil
}

func (p *pusher) wake() {
	select {
	case p.due <- struct{}{}:
	default:
	}
}

func (p *pusher) run(ctx context.Context) {
	defer func() { _ = p.target.Load().sender.Close() }()
	for {
		select {
		case <-p.due:
			if err := p.pushNext(ctx); err != nil && ctx.Err() == nil {
				p.log.Error("failed to push events", "error", err)
			}
		case <-ctx.Done():
			return
		}
	}
}

// pushNext makes one attempt at the next webhook, if it is due.
func (p *pusher) pushNext(ctx context.Context) error {
	if !p.headStart.allowsLease(p.now()) {
		return nil
	}
	push, err := store.Query(ctx, func(ctx context.Context) (*feed.Push, error) {
		return p.ledger.LeasePush(ctx, p.tenant, eventsPerWebhook, pushLease)
	})
	if err != nil || push == nil {
		return err
	}
	// Crash from here on: the lease expires, and the same events are posted with the same ID.
	result, err := p.postEvents(ctx, push)
	if err != nil {
		return err
	}
	unreachable := isUnreachable(&result)
	p.headStart.recordAttempt(unreachable)
	write, cancel := store.WriteContext()
	defer cancel()
	if result.Outcome == notifier.OutcomeSent {
		if push.Failures > 0 {
			p.log.Info("event webhook recovered")
		}
		p.wake()
		return p.ledger.AckPush(write, push)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	failure, delay := fmt.Sprintf("%s: %s", result.Reason, result.ProviderStatus), retryDelay(push.Failures, result.RetryAfter)
	p.failures.Inc()
	p.log.Warn("event webhook failed", "error", failure, "retry_in", delay.String())
	if unreachable {
		// The head start is part of the backoff, so that it does not slow down a single node.
		delay -= headStartAfter(push.Failures + 1)
	}
	return p.ledger.FailPush(write, push, failure, delay)
}

func retryDelay(earlierFailures int, retryAfter time.Duration) time.Duration {
	return max(min(firstRetry<<min(earlierFailures, 10), maxRetry), min(retryAfter, maxRetryAfter))
}

func (p *pusher) postEvents(ctx context.Context, push *feed.Push) (channels.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, pushTimeout)
	var renewing sync.WaitGroup
	renewing.Go(func() { p.keepLeaseAlive(ctx, push) })
	defer renewing.Wait()
	defer cancel()

	page, err := p.ledger.Events(ctx, p.tenant, push.After.String(), push.Count)
	if err != nil {
		return channels.Result{}, err
	}
	body, err := json.Marshal(struct {
		Tenant string           `json:"tenant"`
		Events []notifier.Event `json:"events"`
	}{p.tenant, page.Events})
	if err != nil {
		return channels.Result{}, fmt.Errorf("encode events: %w", err)
	}
	t := p.target.Load()
	return t.sender.Send(ctx, &channels.Call{Guard: new(channels.Guard), Fence: int64(push.Failures) + 1, Delivery: &notifier.Delivery{
		Address: notifier.Address{Value: t.URL}, Content: body, EffectKey: notifier.Child(push.After.String() + page.NextCursor),
	}}), nil
}

func (p *pusher) keepLeaseAlive(ctx context.Context, push *feed.Push) {
	for {
		select {
		case <-time.After(pushLease / 4):
			// A lost lease only causes a duplicate, which receivers must handle anyway.
			_ = p.ledger.RenewPush(ctx, push, pushLease)
		case <-ctx.Done():
			return
		}
	}
}
