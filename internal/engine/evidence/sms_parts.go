package evidence

import (
	"context"
	"fmt"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
)

// saveDeliveredPart stores the confirmation r of one part of an SMS, and confirms the message once no part is missing.
// It counts the parts after storing its own, so one of several concurrent calls finds them all, on any node. After a
// crash between the two writes, the provider repeats the callback.
//
// Receipts do not show which copy a part belongs to, so the parts of a message that was sent twice add up.
func (s *Receipts) saveDeliveredPart(ctx context.Context, r *notifier.Receipt) error {
	_, state, err := s.readDelivery(ctx, r.Delivery)
	if store.ErrorCode(err) == notifier.CodeNotFound {
		return s.saveReport(ctx, r, true)
	}
	if err != nil {
		return fmt.Errorf("find the delivery of a receipt: %w", err)
	}
	isConfirmed := slices.ContainsFunc(state.Receipts, func(v notifier.ReceiptView) bool { return v.State == notifier.StateDelivered })
	if isConfirmed || isWholeMessage(r.Part, state) {
		return s.saveReport(ctx, r, true)
	}
	if followsFailedPart(r, state.Receipts) && !sentBySeveralAccounts(state) {
		return nil
	}
	part := *r
	part.State = notifier.StateSent
	part.ProviderID = r.Part
	part.PartDelivered = true
	part.ProviderStatus = "one part delivered"
	if err := s.saveReport(ctx, &part, false); err != nil {
		return err
	}
	if _, state, err = s.readDelivery(ctx, r.Delivery); err != nil {
		return fmt.Errorf("count the delivered parts: %w", err)
	}
	if countDeliveredParts(state.Receipts) < state.Segments {
		return nil
	}
	return s.saveReport(ctx, r, true)
}

// isWholeMessage reports whether a part is the only one. The provider's response prevails over our count of the segments.
func isWholeMessage(part string, d *notifier.DeliveryState) bool {
	return d.Segments <= 1 || slices.ContainsFunc(d.Attempts, func(a notifier.AttemptView) bool { return a.ProviderID == part })
}

func countDeliveredParts(receipts []notifier.ReceiptView) int {
	parts := map[string]bool{}
	for _, r := range receipts {
		if r.PartDelivered {
			parts[r.ProviderID] = true
		}
	}
	return len(parts)
}
