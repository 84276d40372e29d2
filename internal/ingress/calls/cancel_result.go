package calls

import (
	"context"

	"github.com/notifier/notifier"
)

// CancelResult is the result of cancelling one notification.
type CancelResult struct {
	ID         notifier.ID         `json:"id"`
	Cancelled  int                 `json:"cancelled"`
	TooLate    int                 `json:"too_late"`
	Replaced   int                 `json:"replaced,omitzero"`
	Deliveries []CancelledDelivery `json:"deliveries"`
	DryRun     bool                `json:"dry_run,omitzero"`
}

// CancelledDelivery is the result for one delivery. Result is "cancelled" or "too_late".
type CancelledDelivery struct {
	ID              notifier.DeliveryID `json:"id"`
	Channel         notifier.Channel    `json:"channel"`
	Address         string              `json:"address"`
	Result          string              `json:"result"`
	State           notifier.State      `json:"state"`
	Reason          notifier.Reason     `json:"reason"`
	PossibleEffects int                 `json:"possible_effects"`
}

// NewCancelResult summarizes a notification after a cancel. In a dry run, pending deliveries count
// as cancelled.
func NewCancelResult(n *notifier.Notification, dryRun bool) *CancelResult {
	c := &CancelResult{ID: n.ID, DryRun: dryRun}
	for i := range n.Deliveries {
		d := &n.Deliveries[i]
		one := CancelledDelivery{ID: d.ID, Channel: d.Channel, Address: d.Address, Result: "too_late", State: d.State, Reason: d.Reason, PossibleEffects: d.PossibleEffects}
		if d.State == notifier.StateCancelled || dryRun && d.State == notifier.StatePending {
			one.Result = "cancelled"
			c.Cancelled++
		} else {
			c.TooLate++
		}
		c.Deliveries = append(c.Deliveries, one)
	}
	return c
}

// DescribeCancel is like NewCancelResult, but also sets Replaced as in notifier.Acted.
func (svc *Service) DescribeCancel(ctx context.Context, who *Caller, n *notifier.Notification, dryRun bool) *CancelResult {
	c := NewCancelResult(n, dryRun)
	if n.Cancel { // stopping the earlier versions is its purpose
		return c
	}
	var cancelled []notifier.DeliveryID
	for _, d := range c.Deliveries {
		if d.Result == "cancelled" {
			cancelled = append(cancelled, d.ID)
		}
	}
	c.Replaced = svc.Backend.CountReplacing(ctx, who.Tenant, cancelled)
	return c
}
