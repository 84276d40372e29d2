package suppression

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/provider/channeltable"
)

// reporterPrefix precedes the reporting account at the end of an opt-out's evidence.
const reporterPrefix = ", via account "

// formatReporter returns the end of an opt-out's evidence, by which OptIn recognizes it.
func formatReporter(account, list string) string {
	if list != "" {
		return reporterPrefix + account + ", list " + list
	}
	return reporterPrefix + account
}

// optOutCause returns the cause under which a provider's opt-outs on a channel are stored.
func optOutCause(ch notifier.Channel) notifier.SuppressionCause {
	if channeltable.Rows[ch].StopReplies {
		return notifier.CauseStop
	}
	return notifier.CauseUnsubscribe
}

// HasLinks reports whether a type's policy enables unsubscribe links.
func (m *Manager) HasLinks(typ string) bool {
	p := m.rules().Policies.Policy(typ)
	return p != nil && p.Unsubscribe
}

// ignoresUnsubscribes reports whether a type has a one-time code. Providers add their link to any email, and a
// click must not lock the recipient out.
func (m *Manager) ignoresUnsubscribes(typ string) bool {
	if p := m.rules().Policies.Policy(typ); p != nil {
		for _, variable := range p.Data {
			if variable.Code {
				return true
			}
		}
	}
	return false
}

// OptOut suppresses the address and type of d because of an opt-out that a provider reported. It is idempotent.
func (m *Manager) OptOut(d *notifier.Delivery, r *notifier.Receipt) error {
	s := notifier.Suppression{
		Tenant: d.Tenant, Address: notifier.Address{Value: d.Address.Value}, Channel: r.Channel, Type: d.Type, Cause: optOutCause(r.Channel),
		Evidence: fmt.Sprintf("%s; %s%s", r.ProviderStatus, d.ID, formatReporter(r.Account, r.List)), By: notifier.ByProvider, Since: r.At,
	}
	if s.Address.Value == "" || s.Cause == notifier.CauseUnsubscribe && m.ignoresUnsubscribes(d.Type) {
		return nil
	}
	_, err := m.saveSuppression(&s, func(ctx context.Context) (notifier.Suppression, error) {
		if s.Cause == notifier.CauseStop {
			return m.ledger.Suppress(ctx, s)
		}
		return m.ledger.Unsubscribe(ctx, s, d.ID)
	})
	return err
}

// OptIn removes, in every tenant, the opt-outs of r.Address that r's account reported for the same list before r. It
// is idempotent.
func (m *Manager) OptIn(ctx context.Context, r *notifier.Receipt) error {
	if r.Address == "" {
		return nil // an empty filter would match everyone
	}
	tenants, err := m.ledger.ListTenants(ctx)
	if err != nil {
		return err
	}
	for _, tenant := range tenants {
		active, err := m.ledger.Suppressions(ctx, notifier.SuppressionFilter{
			Tenant: tenant, Address: r.Address, Channel: r.Channel, Cause: optOutCause(r.Channel), Limit: math.MaxInt32})
		if err != nil {
			return err
		}
		for i := range active {
			revoked, err := m.isRevokedBy(ctx, &active[i], r)
			if revoked {
				_, err = m.Remove(tenant, active[i].ID, notifier.ByProvider, r.ProviderStatus+formatReporter(r.Account, r.List))
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// isRevokedBy reports whether the opt-in r ends the opt-out s.
func (m *Manager) isRevokedBy(ctx context.Context, s *notifier.Suppression, r *notifier.Receipt) (bool, error) {
	origin, automatic := originOf(s)
	switch {
	case !automatic || s.By != notifier.ByProvider || !r.At.IsZero() && r.At.Before(s.Since):
		return false, nil
	case strings.Contains(s.Evidence, reporterPrefix):
		return strings.HasSuffix(s.Evidence, formatReporter(r.Account, r.List)), nil
	}
	// Earlier releases did not record the account. Once the delivery is deleted, it is known only if there is no other.
	_, state, err := m.ledger.Delivery(ctx, origin)
	switch {
	case store.ErrorCode(err) == notifier.CodeNotFound:
		onlyAccount := len(m.rules().Accounts[r.Channel]) == 1
		if !onlyAccount {
			m.log.Warn("suppression kept after an opt-in: the account that reported it is unknown", "tenant", s.Tenant, "suppression", s.ID, "account", r.Account)
		}
		return onlyAccount, nil
	case err != nil:
		return false, err
	}
	return slices.ContainsFunc(state.Attempts, func(a notifier.AttemptView) bool {
		return a.Account == r.Account && a.Outcome != notifier.OutcomeNotSent.String()
	}), nil
}

// OptedOutAtProvider reports whether the recipient of d has replied STOP to, or unsubscribed at a provider from,
// a message of any type. That provider may block other types too, and a backup account must not bypass it.
func (m *Manager) OptedOutAtProvider(ctx context.Context, d *notifier.Delivery) (bool, error) {
	cause, filters := optOutCause(d.Lane.Channel), []notifier.SuppressionFilter{{Address: d.Address.Value}}
	switch {
	case cause == notifier.CauseStop: // applications report a STOP too, possibly by recipient
		filters = append(filters, notifier.SuppressionFilter{Recipient: d.Recipient})
		if former := notifier.Folded(d.Recipient); d.Terms.Fanout && former != d.Recipient {
			filters = append(filters, notifier.SuppressionFilter{Recipient: former})
		}
	case m.ignoresUnsubscribes(d.Type):
		return false, nil
	}
	for _, f := range filters {
		if f.Subject() == "" {
			continue // an empty filter would match everyone
		}
		f.Tenant, f.Cause, f.Limit = d.Tenant, cause, math.MaxInt32
		active, err := m.ledger.Suppressions(ctx, f)
		if err != nil {
			return false, err
		}
		if slices.ContainsFunc(active, func(s notifier.Suppression) bool {
			return (s.Channel == "" || s.Channel == d.Lane.Channel) && (cause == notifier.CauseStop || s.By == notifier.ByProvider)
		}) {
			return true, nil
		}
	}
	return false, nil
}
