package suppression

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/reach"
	"github.com/notifier/notifier/internal/text/spelling"
)

// A recipient's choices at a provider are recorded without a tenant, so that they apply even if no message to the address
// is stored. Each record is a suppression of the empty tenant: its Type names the account and list (formatReporter), its
// Cause is the kind of choice, and its Since is when that kind was last chosen. Records never end. An opt-out is in
// effect unless the opt-in is later, so concurrent and late reports need no lock.

// The kinds of choices.
const (
	optedIn             notifier.SuppressionCause = "opt_in"
	optedOut            notifier.SuppressionCause = "opt_out"
	optedOutExceptCodes notifier.SuppressionCause = "opt_out_except_codes"
	optedOutOfBackups   notifier.SuppressionCause = "opt_out_of_backups"
)

// exceptCodesNote marks the evidence of the suppressions that result from optedOutExceptCodes.
const exceptCodesNote = " (codes exempt)"

// Choice is the record of an opt-out or opt-in. The Evidence of an opt-out is the provider's status. That of an opt-in
// is the tenant to which it is limited, if any.
type Choice notifier.Suppression

// IsStored is false for an opt-out that is known only through the suppressions that OptOut adds.
func (c *Choice) IsStored() bool { return c.ID != "" }

// isVia reports whether the named account reported c.
func (c *Choice) isVia(account string) bool {
	return strings.HasPrefix(c.Type+",", formatReporter(account, "")+",")
}

// choices holds the records of one address on one channel.
type choices []Choice

// revoke reports whether an opt-in through reporter, for the tenant, is later than since. tenant is empty for a record.
func (all choices) revoke(reporter, tenant string, since time.Time) bool {
	return slices.ContainsFunc(all, func(c Choice) bool {
		return c.Cause == optedIn && c.Type == reporter && c.Since.After(since) && (c.Evidence == "" || tenant == "" || c.Evidence == tenant)
	})
}

// outdate reports whether s is a provider's opt-out that began before the latest opt-in.
func (all choices) outdate(s *notifier.Suppression) bool {
	at := strings.LastIndex(s.Evidence, reporterPrefix)
	return at >= 0 && s.By == notifier.ByProvider && all.revoke(s.Evidence[at:], s.Tenant, s.Since)
}

func canonicalAddress(address string) string {
	return spelling.CanonicalNumber(notifier.Folded(address))
}

func (m *Manager) readChoices(ctx context.Context, ch notifier.Channel, address string) (all choices, err error) {
	if address == "" || m.ledger.Choices() == nil {
		return nil, nil
	}
	records, err := m.ledger.Suppressions(ctx, notifier.SuppressionFilter{Address: canonicalAddress(address), Channel: ch, Limit: math.MaxInt32})
	for _, s := range records {
		all = append(all, Choice(s))
	}
	return all, err
}

// newChoice returns the record of r. If r has no time, as with SMS replies, it follows the earlier choices.
func (m *Manager) newChoice(r *notifier.Receipt, kind notifier.SuppressionCause, earlier choices) *Choice {
	c := &Choice{Address: notifier.Address{Value: canonicalAddress(r.Address)}, Channel: r.Channel, Type: formatReporter(r.Account, r.List),
		Cause: kind, Evidence: r.ProviderStatus, By: reach.ByChoice, Since: r.At}
	if r.At.IsZero() {
		c.Since = m.ledger.Clock.Now()
		for i := range earlier {
			c.Since = clock.Later(c.Since, earlier[i].Since.Add(time.Microsecond))
		}
	}
	return c
}

// RecordOptOut stores the opt-out r, at a cost that depends on neither tenants nor history. It stores nothing until the
// upgrade is finished, because a node of an earlier release would not record the opt-in that ends it.
func (m *Manager) RecordOptOut(ctx context.Context, r *notifier.Receipt) (*Choice, error) {
	earlier, err := m.readChoices(ctx, r.Channel, r.Address)
	allowed := false
	if err == nil && r.Address != "" && m.ledger.Choices() != nil {
		allowed, err = m.ledger.Choices().AllowsOptOutRecords(ctx)
	}
	c := m.newChoice(r, optedOut, earlier)
	switch {
	case r.BackupsOnly && allowed: // without a record, only suppressions can hold a backup
		c.Cause = optedOutOfBackups
	case r.SparesCodes:
		c.Cause, c.Evidence = optedOutExceptCodes, c.Evidence+exceptCodesNote
	}
	if err != nil || !allowed {
		return c, err
	}
	saved, err := m.ledger.Suppress(ctx, notifier.Suppression(*c))
	c.ID = saved.ID
	return c, err
}

// covers reports whether the opt-out c applies to a type, when it is sent through its own account or as a backup.
func (m *Manager) covers(c *Choice, typ string, backup bool) bool {
	switch {
	case c.Cause == optedIn:
		return false
	case c.Cause == optedOutOfBackups:
		return backup
	case optOutCause(c.Channel) == notifier.CauseStop:
		return c.Cause == optedOut || !m.hasCode(typ)
	}
	// Providers add their link to any email, and a click must not lock the recipient out.
	return !m.hasCode(typ) && (!backup || m.HasLinks(typ))
}

// findOptOut returns a recorded opt-out that is in effect for d, or nil. It considers d's own account and, if it is not
// empty, the backup that would send d.
func (m *Manager) findOptOut(ctx context.Context, all choices, d *notifier.Delivery, backup string) (*Choice, error) {
	for i := range all {
		c := &all[i]
		if !c.isVia(d.Lane.Account) && !c.isVia(backup) || !m.covers(c, d.Type, backup != "") || all.revoke(c.Type, "", c.Since) {
			continue
		}
		ended, err := m.listEnded(ctx, d)
		removed := slices.ContainsFunc(ended, func(s notifier.Suppression) bool { return s.EndedBy != notifier.ByProvider && s.EndedAt.After(c.At) })
		if err != nil || !removed {
			return c, err
		}
	}
	return nil, nil
}

// listEnded returns the removed opt-outs of d's tenant, address and type.
func (m *Manager) listEnded(ctx context.Context, d *notifier.Delivery) ([]notifier.Suppression, error) {
	return m.ledger.Suppressions(ctx, notifier.SuppressionFilter{Tenant: d.Tenant, Address: d.Address.Value, Channel: d.Lane.Channel,
		Type: d.Type, Cause: optOutCause(d.Lane.Channel), Ended: true, Limit: math.MaxInt32})
}

// ApplyReplies checks a leased SMS against the replies from its number. If a STOP is in effect, it adds the tenant's
// suppression and marks l with it. outdated is true if a START has ended the suppression with which l was marked, so
// that l must be leased again.
func (m *Manager) ApplyReplies(ctx context.Context, l *notifier.Leased) (outdated bool, err error) {
	all, err := m.readChoices(ctx, l.Lane.Channel, l.Address.Value)
	if err != nil {
		return false, err
	}
	if l.Suppressed != "" {
		return m.endOutdated(ctx, all, l)
	}
	c, err := m.findOptOut(ctx, all, &l.Delivery, "")
	if c == nil || err != nil {
		return false, err
	}
	s, err := m.OptOut(ctx, &l.Delivery, c)
	l.Suppressed, l.Cause = s.ID, s.Cause
	return false, err
}

// endOutdated reports whether the suppression of l has ended. It first ends those that a START missed, because they
// were written at the same moment.
func (m *Manager) endOutdated(ctx context.Context, all choices, l *notifier.Leased) (bool, error) {
	if l.Cause != notifier.CauseStop || !slices.ContainsFunc(all, func(c Choice) bool { return c.Cause == optedIn }) {
		return false, nil
	}
	active, err := m.ledger.Suppressions(ctx, notifier.SuppressionFilter{Tenant: l.Tenant, Address: l.Address.Value, Cause: l.Cause, Limit: math.MaxInt32})
	for i := 0; i < len(active) && err == nil; i++ {
		if all.outdate(&active[i]) {
			err = m.endOptOut(ctx, &active[i], laterOptIn)
		}
	}
	if err != nil {
		return false, err
	}
	ended, err := m.listEnded(ctx, &l.Delivery)
	return slices.ContainsFunc(ended, func(s notifier.Suppression) bool { return s.ID == l.Suppressed }), err
}
