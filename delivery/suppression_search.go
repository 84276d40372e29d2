package delivery

import (
	"context"

	"github.com/notifier/notifier"
)

// SearchSuppressions is like Suppressions, but f.Recipient also matches the suppressions of the addresses in the
// recipient's recent notifications, and the results have Delivery and DeliveryRecipient set. If types is not empty,
// only notifications whose type matches one of its patterns are used for this.
func (e *Engine) SearchSuppressions(ctx context.Context, f notifier.SuppressionFilter, types []string) ([]notifier.Suppression, error) {
	return e.suppressions.Search(ctx, f, types)
}
