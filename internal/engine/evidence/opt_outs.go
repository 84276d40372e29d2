package evidence

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/text/spelling"
)

// optOutCandidates limits the search for the types that an opt-out covers to an address's newest notifications.
const optOutCandidates = 1000

// isChoice reports whether r is a recipient's choice to opt out or in, rather than the status of a message.
func isChoice(r notifier.Receipt) bool { return r.OptOut || r.OptIn }

// applyChoices applies opt-outs and opt-ins, oldest first. Each is applied once, so that a provider's retry cannot
// undo a later choice.
func (s *Receipts) applyChoices(ctx context.Context, choices []notifier.Receipt) error {
	slices.SortStableFunc(choices, func(a, b notifier.Receipt) int { return a.At.Compare(b.At) })
	for i := range choices {
		r := &choices[i]
		digest := notifier.Child("choice", string(r.Channel), r.Account, r.ProviderID, notifier.Folded(r.Address), r.List,
			fmt.Sprint(r.OptOut), r.At.UTC().Format(time.RFC3339Nano))
		apply := s.suppressions.OptIn
		if r.OptOut {
			apply = s.optOut
		}
		if err := s.ledger.ApplyChoiceOnce(ctx, digest, func(ctx context.Context) error { return apply(ctx, r) }); err != nil {
			return store.WriteError(fmt.Errorf("apply an opt-out or opt-in: %w", err))
		}
	}
	return nil
}

// optOut suppresses r.Address for each type that the opt-out covers.
func (s *Receipts) optOut(ctx context.Context, r *notifier.Receipt) error {
	covered, err := s.findCovered(ctx, r)
	if err != nil {
		return err
	}
	if len(covered) == 0 {
		s.log.Warn("opt-out not recorded: it matches no stored delivery", "channel", string(r.Channel), "account", r.Account, "provider_id", r.ProviderID)
	}
	for _, d := range covered {
		if err := s.suppressions.OptOut(d, r); err != nil {
			return err
		}
	}
	return nil
}

// findCovered returns a delivery for each tenant and type that an opt-out covers. A STOP covers every type that
// the account has sent to the number. An unsubscribe covers the type of its email or, if that is not found, the
// types that have unsubscribe links.
func (s *Receipts) findCovered(ctx context.Context, r *notifier.Receipt) ([]*notifier.Delivery, error) {
	if channeltable.Rows[r.Channel].StopReplies {
		return s.findOnePerType(ctx, r, func(string) bool { return true })
	}
	if !hasDeliveryID(*r) {
		if _, err := s.findDelivery(ctx, r); err != nil {
			return nil, err
		}
	}
	if hasDeliveryID(*r) {
		switch d, state, err := s.ledger.Delivery(ctx, r.Delivery); {
		case store.ErrorCode(err) == notifier.CodeNotFound:
		case err != nil:
			return nil, err
		case d.Lane.Channel == r.Channel && mayReport(r.Account, state) && matchesAddress(r, d.Address.Value):
			d.Address.Value = cmp.Or(d.Address.Value, r.Address) // an opt-out outlives erasure
			return []*notifier.Delivery{d}, nil
		}
	}
	return s.findOnePerType(ctx, r, s.suppressions.HasLinks)
}

// findOnePerType returns, for each tenant and wanted type, a stored delivery to r.Address through r's account.
func (s *Receipts) findOnePerType(ctx context.Context, r *notifier.Receipt, wanted func(typ string) bool) (found []*notifier.Delivery, err error) {
	if r.Address == "" || s.ledger.Searcher == nil {
		return nil, nil
	}
	tenants, err := s.ledger.ListTenants(ctx)
	if err != nil {
		return nil, err
	}
	spellings := []string{r.Address}
	if other := spelling.OtherNumber(notifier.Folded(r.Address)); other != "" {
		spellings = append(spellings, other)
	}
	for _, tenant := range tenants {
		byType := map[string][]notifier.DeliveryID{}
		q := notifier.Search{Tenant: tenant, Filter: notifier.Filter{Channel: r.Channel}, Limit: optOutCandidates,
			Collect: func(n *notifier.Notification, d *notifier.DeliveryState) {
				if wanted(n.Type) {
					byType[n.Type] = append(byType[n.Type], d.ID)
				}
			}}
		for _, q.Address = range spellings {
			if _, err := s.ledger.Searcher.Search(ctx, q); err != nil {
				return nil, err
			}
		}
		for _, ids := range byType {
			for _, id := range ids { // only the attempts show whether the account acted as a backup
				d, state, err := s.ledger.Delivery(ctx, id)
				if err != nil && store.ErrorCode(err) != notifier.CodeNotFound {
					return nil, err
				}
				if err == nil && mayReport(r.Account, state) {
					found = append(found, d)
					break
				}
			}
		}
	}
	return found, nil
}
