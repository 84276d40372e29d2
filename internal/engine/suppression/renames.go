package suppression

import (
	"context"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// This file applies a suppression to every name of a renamed type. A stored suppression keeps the name that it was created
// with, so a wrong renamed_from can be undone by removing it.

// ApplyRenames marks l with the suppressions that the ledger found under other names of its type.
func (m *Manager) ApplyRenames(l *ledger.Leased) {
	for _, s := range l.OtherTypes {
		if rules := m.rules(); slices.Contains(rules.Policies.Aliases(l.Type), s.Type) {
			markUnlessExempt(rules, l, s)
		}
	}
}

// markUnlessExempt marks l with s if s blocks it, under any name of its type.
func markUnlessExempt(rules *request.Rules, l *ledger.Leased, s notifier.Suppression) {
	if slices.Contains(rules.Policies.Aliases(l.Type), s.Type) {
		s.Type = l.Type
	}
	if !isExempt(rules, &s, &l.Delivery) {
		ledger.MarkSuppressed(l, &s)
	}
}

// listWithAliases is like the ledger's Suppressions, but a filter by type also matches the type's other names.
func (m *Manager) listWithAliases(ctx context.Context, f notifier.SuppressionFilter) ([]notifier.Suppression, error) {
	list, err := m.ledger.Suppressions(ctx, f)
	aliases := m.rules().Policies.Aliases(f.Type)
	if err != nil || len(aliases) == 0 {
		return list, err
	}
	for _, f.Type = range aliases {
		more, err := m.ledger.Suppressions(ctx, f)
		if err != nil {
			return nil, err
		}
		list = append(list, more...)
	}
	return newestPage(list, f.Limit), nil
}

// newestPage merges the results of several queries into one page, newest first.
func newestPage(list []notifier.Suppression, limit int) []notifier.Suppression {
	slices.SortFunc(list, func(a, b notifier.Suppression) int { return strings.Compare(b.ID, a.ID) })
	list = slices.CompactFunc(list, func(a, b notifier.Suppression) bool { return a.ID == b.ID })
	return list[:min(len(list), limit)]
}
