package stats

import (
	"context"
	"log/slog"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/risk"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// A send_first delivery that keeps failing may not end until it expires. This file counts it once in the meantime, for the
// Prometheus alerts (risk.LikelyLoss) and toward a failing type (risk.CountsAsFailed).

// RecordRetry records a failed attempt that is retried. before and after are the delivery's history without and with it.
func (r *Recorder) RecordRetry(d *notifier.Delivery, before, after risk.History, a *ledger.Attempt) {
	if risk.LikelyLoss(d, before) != notifier.ReasonNone {
		return
	}
	reason := risk.LikelyLoss(d, after)
	if reason != notifier.ReasonNone {
		r.likelyLosses.WithLabelValues(d.Type, string(d.Lane.Channel), string(reason)).Inc()
		e := EndOf(d, notifier.StatePending, reason)
		e.ProviderStatus = a.ProviderStatus
		r.log.LogAttrs(context.Background(), slog.LevelWarn, "delivery keeps failing", e.logAttrs(slog.Int("attempts", after.Tries))...)
	}
	// A wait for a retry counter precedes the attempt, so it cannot be what the attempt has changed.
	after.Attempts = func() []notifier.AttemptView { return nil }
	if !risk.CountsAsFailed(d, after) || risk.CountsAsFailed(d, before) {
		return
	}
	switch reason {
	case notifier.ReasonUnknownsUsed:
		r.countWaitAs(d, notifier.StateUnknown)
	case notifier.ReasonRefused:
		r.countWaitAs(d, notifier.StateRejected)
	default:
		r.countWaitAs(d, notifier.StateDead)
	}
}

// RecordCounterWait records a retry that is about to wait for a retry counter.
func (r *Recorder) RecordCounterWait(d *notifier.Delivery, h risk.History) {
	if d.Lane.Channel != notifier.ChannelWebhook && !risk.CountsAsFailed(d, h) {
		r.countWaitAs(d, notifier.StateDead)
	}
}

// countWaitAs counts a delivery that waits for a retry with the same weight as one that has ended in the given state.
func (r *Recorder) countWaitAs(d *notifier.Delivery, state notifier.State) {
	r.countOutcome(new(EndOf(d, state, notifier.ReasonBackoff)))
}

// RecordLapsedRetry is like RecordRetry, for a delivery that was requeued because its lease expired.
func (r *Recorder) RecordLapsedRetry(ctx context.Context, s *ledger.Swept) {
	if d, h, ok := r.loadHistory(ctx, s); ok {
		r.RecordRetry(d, beforeLapse(h), h, &ledger.Attempt{})
	}
}

// loadHistory reads a swept send_first delivery. ok is false for the other order, or if the read fails.
func (r *Recorder) loadHistory(ctx context.Context, s *ledger.Swept) (d *notifier.Delivery, h risk.History, ok bool) {
	if s.Order != notifier.OrderSendFirst {
		return nil, h, false
	}
	d, err := store.Query(ctx, func(ctx context.Context) (*notifier.Delivery, error) {
		return r.ledger.StoredDelivery(ctx, s.Tenant, s.ID)
	})
	if err != nil {
		return nil, h, false
	}
	_, state, err := r.ledger.LoadDelivery(ctx, s.ID)
	if err != nil {
		return nil, h, false
	}
	d.Tenant = s.Tenant
	d.Type = s.Type
	d.Order = s.Order
	d.Lane = s.Lane
	h = risk.HistoryOf(state)
	h.Maybe = s.Maybe
	return d, h, true
}

// beforeLapse returns a send_first delivery's history without its last attempt, whose lease has expired.
func beforeLapse(h risk.History) risk.History {
	h.Tries--
	h.Maybe--
	return h
}

// SetHistory keeps the delivery from being counted again if its earlier attempts, which h describes, have been.
func (e *End) SetHistory(d *notifier.Delivery, h risk.History) {
	e.wasLikelyLoss = risk.LikelyLoss(d, h) != notifier.ReasonNone
	e.wasCounted = e.State != notifier.StateSent && risk.CountsAsFailed(d, h)
}

// endLikelyLoss counts the end of a likely loss, so that alerts can count each delivery once. An expiry as unknown is
// a likely loss even before the usual limits, because alerts must not mistake it for a single lost response.
func (r *Recorder) endLikelyLoss(e *End) {
	expiredUnknown := e.expired && !e.withheld && e.Reason == notifier.ReasonUnknownsUsed
	if expiredUnknown && !e.wasLikelyLoss {
		r.likelyLosses.WithLabelValues(e.Type, string(e.Lane.Channel), string(notifier.ReasonTooLate)).Inc()
	}
	if expiredUnknown || e.wasLikelyLoss {
		r.likelyLossesEnded.WithLabelValues(e.Type, string(e.Lane.Channel)).Inc()
	}
}
