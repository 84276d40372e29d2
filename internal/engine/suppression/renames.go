package suppression

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// This file applies a suppression to every name of a renamed type. A stored suppression keeps the name that it was created
// with, so a wrong renamed_from can be undone by removing the name from the list.

// ApplyRenames marks l with the suppressions that the ledger found under other names of its type. mustWait is true if one
// belongs to a removed type that l's may have replaced without declaring it.
func (m *Manager) ApplyRenames(ctx context.Context, l *ledger.Leased) (mustWait bool, err error) {
	if err := m.names.Refresh(ctx, l.Type); err != nil && !m.isSignIn(l.Type) {
		return false, err // a sign-in makes do with the renames that this node knows
	}
	rules := m.rules()
	aliases := rules.Policies.Aliases(l.Type)
	for _, s := range l.OtherTypes {
		other := s.Type
		s.Type = l.Type
		if slices.Contains(aliases, other) {
			markUnlessExempt(rules, l, s)
		} else if slices.Contains(m.names.PossibleRenames()[l.Type], other) && !isExempt(rules, &s, &l.Delivery) {
			m.warnOfRename(l.Type, other)
			mustWait = true
		}
	}
	return mustWait, nil
}

// warnOfRename logs at most once an hour for each type.
func (m *Manager) warnOfRename(typ, removed string) {
	if last, ok := m.warnedOfRename.Load(typ); ok && time.Since(last.(time.Time)) < time.Hour {
		return
	}
	m.warnedOfRename.Store(typ, time.Now())
	m.log.Warn("type may have been renamed: its messages wait for people who suppressed the removed type; "+
		"set renamed_from in its policy, to [] if it replaces nothing", "type", typ, "removed", removed)
}

func (m *Manager) isSignIn(typ string) bool {
	p := m.rules().Policies.Current(typ)
	return p != nil && p.SignIn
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
	if f.Type != "" && !m.isSignIn(f.Type) {
		if err := m.names.Refresh(ctx, ""); err != nil {
			return nil, err
		}
	}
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
