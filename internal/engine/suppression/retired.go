package suppression

import (
	"cmp"
	"context"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// This file keeps a STOP in effect after its source is retired: no account has its name or its number any longer.
//
// The account may have been renamed and moved to a new number, or removed with its tenant. The STOP therefore passes only to
// the tenants for which it is listed, and there to whichever number sends now. That number may have had nothing to do
// with the STOP, so it still sends codes and other short-lived secrets, such as sign-in links.

// isRetiredStop reports whether c is a STOP to a retired source.
func isRetiredStop(rules *request.Rules, c *Choice) bool {
	if c.kind == ledger.OptIn || c.via.account == "" || optOutCause(c.channel) != notifier.CauseStop {
		return false
	}
	if _, exists := rules.Accounts[c.channel][c.via.account]; exists {
		return false
	}
	for name := range rules.Accounts[c.channel] {
		if c.via.matches(describeSource(rules, c.channel, name)) {
			return false
		}
	}
	return true
}

// inheritStops returns the STOPs to retired sources that are listed for d's tenant, each as the record of a STOP to d's
// own account.
func (m *Manager) inheritStops(ctx context.Context, all records, d *notifier.Delivery) (inherited records, err error) {
	rules := m.rules()
	mayApply := func(c *Choice) bool { return isRetiredStop(rules, c) && !all.revoke(c) }
	record := slices.IndexFunc(all, mayApply)
	if isCode(rules, d) || d.Terms.ShortLived || record < 0 {
		return nil, nil
	}
	active, err := listActive(ctx, m.ledger, d, notifier.CauseStop)
	for i := range active {
		if c := describeChoice(rules, &active[i]); !c.refusal && mayApply(c) {
			inherited = append(inherited, &Choice{
				kind: ledger.OptOutExceptCodes, channel: c.channel, address: c.address, status: all[record].status,
				via: describeSource(rules, c.channel, d.Lane.Account), chosenAt: c.chosenAt, storedAt: c.storedAt,
			})
		}
	}
	return inherited, err
}

// answersRetiredStop reports whether out is a listed STOP to a retired source, and in a START to a number that now sends
// out's type for its tenant.
func answersRetiredStop(rules *request.Rules, in, out *Choice) bool {
	if !isRetiredStop(rules, out) {
		return false
	}
	tenantDefault := rules.Access[out.channel].Default(out.tenant)
	var accounts []string
	if p := rules.Policies.Current(out.typ); p != nil {
		for _, hop := range p.Channels {
			if hop.Channel == out.channel {
				accounts = append(accounts, cmp.Or(hop.Account, tenantDefault))
			}
		}
	}
	if len(accounts) == 0 {
		accounts = []string{tenantDefault}
	}
	return slices.ContainsFunc(accounts, func(name string) bool { return in.via.matches(describeSource(rules, out.channel, name)) })
}
