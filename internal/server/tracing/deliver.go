package tracing

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Called records a span, from lease to outcome, for an attempt that called the provider. A first attempt is a child
// of the notification's accept span. A retry starts a new trace.
func (t *Tracer) Called(l *ledger.Leased, a ledger.Attempt, leased, ended time.Time) {
	accepted := acceptSpanRef(l.ID.Notification)
	options := []trace.SpanStartOption{trace.WithTimestamp(leased), trace.WithAttributes(
		keyID.String(l.ID.Notification.String()), keyDelivery.String(l.ID.String()), keyType.String(l.Type), keyOrder.String(string(l.Order)),
		keyChannel.String(string(l.Lane.Channel)), keyAccount.String(l.Lane.Account), keyFence.Int64(l.Fence),
		keyOutcome.String(a.Outcome.String()), keyReason.String(string(a.Reason)))}
	ctx := t.contextWithParent(accepted)
	if l.Tries > 0 || l.Fails > 0 {
		ctx = attemptSpanRef(l.LeaseID()).asRoot(context.Background())
		options = append(options, trace.WithLinks(accepted.link()))
	}
	ctx, whole := t.tracer.Start(ctx, "attempt", options...)
	_, call := t.tracer.Start(ctx, "call "+string(l.Lane.Channel), trace.WithSpanKind(trace.SpanKindClient), trace.WithTimestamp(a.StartedAt))
	if a.Outcome != notifier.OutcomeSent {
		whole.SetStatus(codes.Error, a.Outcome.String())
		call.SetStatus(codes.Error, a.Outcome.String())
	}
	call.End(trace.WithTimestamp(ended))
	whole.End(trace.WithTimestamp(ended))
}

// Received traces a receipt after the ledger has stored it.
func (t *Tracer) Received(r *notifier.Receipt, began, ended time.Time) {
	_, span := t.tracer.Start(context.Background(), "receipt", trace.WithSpanKind(trace.SpanKindServer), trace.WithTimestamp(began),
		trace.WithLinks(acceptSpanRef(r.Delivery.Notification).link()), trace.WithAttributes(
			keyID.String(r.Delivery.Notification.String()), keyDelivery.String(r.Delivery.String()),
			keyChannel.String(string(r.Channel)), keyAccount.String(r.Account), keyState.String(string(r.State))))
	span.End(trace.WithTimestamp(ended))
}
