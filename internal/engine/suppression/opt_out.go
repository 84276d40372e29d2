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

// hasCode reports whether a type has a one-time code.
func (m *Manager) hasCode(typ string) bool {
	if p := m.rules().Policies.Policy(typ); p != nil {
		for _, variable := range p.Data {
			if variable.Code {
				return true
			}
		}
	}
	return false
}

// laterOptIn is the reason for ending an opt-out that was written while the recipient opted in.
const laterOptIn = "the recipient has since opted in"

// OptOut suppresses the address and type of d if the opt-out c covers them, and the recipient has not opted in since. It
// returns the suppression, or the zero value. It is idempotent.
func (m *Manager) OptOut(ctx context.Context, d *notifier.Delivery, c *Choice) (notifier.Suppression, error) {
	if d.Address.Value == "" || !m.covers(c, d.Type, false) {
		return notifier.Suppression{}, nil
	}
	s := notifier.Suppression{
		Tenant: d.Tenant, Address: notifier.Address{Value: d.Address.Value}, Channel: c.Channel, Type: d.Type, Cause: optOutCause(c.Channel),
		Evidence: fmt.Sprintf("%s; %s%s", c.Evidence, d.ID, c.Type), By: notifier.ByProvider, Since: c.Since,
	}
	return m.saveOptOut(ctx, &s, func(ctx context.Context) (notifier.Suppression, error) {
		if s.Cause == notifier.CauseStop {
			return m.ledger.Suppress(ctx, s)
		}
		return m.ledger.Unsubscribe(ctx, s, d.ID)
	})
}

// saveOptOut stores a provider's opt-out s with write, unless it began before the latest opt-in. It checks again
// afterwards, because a concurrent opt-in may have missed it.
func (m *Manager) saveOptOut(ctx context.Context, s *notifier.Suppression, write func(context.Context) (notifier.Suppression, error)) (saved notifier.Suppression, err error) {
	if outdated, err := m.isOutdated(ctx, s); outdated || err != nil {
		return saved, err
	}
	if saved, err = m.saveSuppression(s, write); err != nil {
		return saved, err
	}
	outdated, err := m.isOutdated(ctx, s)
	if outdated && saved.Evidence == s.Evidence { // otherwise, another opt-out was already active
		return notifier.Suppression{}, m.endOptOut(ctx, &saved, laterOptIn)
	}
	return saved, err
}

func (m *Manager) isOutdated(ctx context.Context, s *notifier.Suppression) (bool, error) {
	all, err := m.readChoices(ctx, s.Channel, s.Address.Value)
	return all.outdate(s), err
}

// endOptOut ends a provider's opt-out, unless a person has taken it over.
func (m *Manager) endOptOut(ctx context.Context, s *notifier.Suppression, why string) error {
	ended, err := m.ledger.Choices().EndProviderOptOut(ctx, s.ID, why)
	if ended {
		m.logAction("unsuppress", s, notifier.ByProvider, why)
	}
	return err
}

// OptIn records the opt-in r, and ends the earlier opt-outs that r's account reported for the same address and list. A
// START ends them in every tenant. A resubscribe ends those of the given tenant or, if that is empty, of the only tenant
// that has any. OptIn is idempotent.
func (m *Manager) OptIn(ctx context.Context, r *notifier.Receipt, tenant string) error {
	earlier, err := m.readChoices(ctx, r.Channel, r.Address)
	if err != nil || r.Address == "" || m.ledger.Choices() == nil {
		return err
	}
	in := m.newChoice(r, optedIn, earlier)
	in.Evidence = tenant
	if _, err := m.ledger.Suppress(ctx, notifier.Suppression(*in)); err != nil {
		return err
	}
	if slices.ContainsFunc(earlier, func(c Choice) bool { return c.Cause != optedIn && c.Type == in.Type && c.Since.After(in.Since) }) {
		return nil // the recipient has opted out again
	}
	active, err := m.ledger.Choices().ProviderOptOuts(ctx, r.Channel, in.Address.Value)
	if err != nil {
		return err
	}
	var revoked []*notifier.Suppression
	for i := range active {
		if s := &active[i]; canonicalAddress(s.Address.Value) == in.Address.Value && (tenant == "" || tenant == s.Tenant) {
			if ok, err := m.isRevokedBy(ctx, s, r); err != nil {
				return err
			} else if ok {
				revoked = append(revoked, s)
			}
		}
	}
	if optOutCause(r.Channel) != notifier.CauseStop && slices.ContainsFunc(revoked, func(s *notifier.Suppression) bool { return s.Tenant != revoked[0].Tenant }) {
		m.log.Warn("suppressions kept after a resubscribe: it matches several tenants", "account", r.Account, "provider_id", r.ProviderID)
		return nil
	}
	for _, s := range revoked {
		if err := m.endOptOut(ctx, s, r.ProviderStatus+in.Type); err != nil {
			return err
		}
	}
	return nil
}

// isRevokedBy reports whether the opt-in r ends the provider's opt-out s.
func (m *Manager) isRevokedBy(ctx context.Context, s *notifier.Suppression, r *notifier.Receipt) (bool, error) {
	origin, automatic := originOf(s)
	switch {
	case !automatic || !r.At.IsZero() && r.At.Before(s.Since):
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

// OptedOutAtProvider reports whether the recipient of d has opted out in a way that forbids sending d through the named
// backup account. That includes a STOP or a provider's unsubscribe for another type, because the provider may block all
// types.
func (m *Manager) OptedOutAtProvider(ctx context.Context, d *notifier.Delivery, backup string) (bool, error) {
	cause, filters := optOutCause(d.Lane.Channel), []notifier.SuppressionFilter{{Address: d.Address.Value}}
	switch {
	case cause == notifier.CauseStop: // applications report a STOP too, possibly by recipient
		filters = append(filters, notifier.SuppressionFilter{Recipient: d.Recipient})
		if former := notifier.Folded(d.Recipient); d.Terms.Fanout && former != d.Recipient {
			filters = append(filters, notifier.SuppressionFilter{Recipient: former})
		}
	case m.hasCode(d.Type):
		return false, nil
	}
	all, err := m.readChoices(ctx, d.Lane.Channel, d.Address.Value)
	if err != nil {
		return false, err
	}
	if c, err := m.findOptOut(ctx, all, d, backup); c != nil || err != nil {
		return err == nil, err
	}
	holds := func(s notifier.Suppression) bool {
		switch {
		case s.Channel != "" && s.Channel != d.Lane.Channel:
			return false
		case cause == notifier.CauseStop:
			return !all.outdate(&s) && !(strings.Contains(s.Evidence, exceptCodesNote) && m.hasCode(d.Type))
		}
		return s.By == notifier.ByProvider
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
		if slices.ContainsFunc(active, holds) {
			return true, nil
		}
	}
	return false, nil
}
