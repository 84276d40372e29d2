package suppression

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/text/spelling"
)

// This file applies replies to a number or messaging service that an account had earlier.

// ResolveSender reports whether a choice applies to the account that reported it. A reply to another sender does so if the
// account has had that sender, and no account has it now. r then names only that sender, in its stored spelling.
func (m *Manager) ResolveSender(ctx context.Context, r *notifier.Receipt) (applies bool, err error) {
	if otherSender(r) == "" {
		return true, nil
	}
	received := func(sender string) bool {
		return sender != "" && (strings.EqualFold(sender, r.OtherService) || spelling.SameNumber(sender, r.OtherNumber))
	}
	rules := m.rules()
	for name := range rules.Accounts[r.Channel] {
		if name != r.Account && received(describeSource(rules, r.Channel, name).sender) {
			return false, nil
		}
	}
	former, err := m.ledger.Senders(ctx, r.Channel, r.Account)
	i := slices.IndexFunc(former, received)
	if err != nil || i < 0 {
		return false, err
	}
	if strings.EqualFold(former[i], r.OtherService) {
		r.OtherNumber, r.OtherService = "", former[i]
	} else {
		r.OtherNumber, r.OtherService = former[i], ""
	}
	return true, nil
}

// otherSender returns the sender that a reply was sent to, or "" if that is the account's own.
func otherSender(r *notifier.Receipt) string { return cmp.Or(r.OtherService, r.OtherNumber) }

// hasStopElsewhere reports whether the account has a STOP in effect that was sent to another of its senders than in was. A
// START to a former number must not end it, because an opt-in applies to the whole account.
func (all records) hasStopElsewhere(in *Choice) bool {
	return slices.ContainsFunc(all, func(out *Choice) bool {
		isElsewhere := out.via.account == in.via.account && out.via.sender != in.via.sender
		return out.kind != ledger.OptIn && isElsewhere && !all.revoke(out)
	})
}
