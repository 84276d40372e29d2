package suppression

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/request"
)

// This file derives the inputs of decide from the current configuration.

// optOutCause returns the cause under which a provider's opt-outs on a channel are stored.
func optOutCause(ch notifier.Channel) notifier.SuppressionCause {
	if channeltable.Rows[ch].StopReplies {
		return notifier.CauseStop
	}
	return notifier.CauseUnsubscribe
}

// describeMessage returns the facts about d that need no I/O. backup names its account's backup, or is empty.
func describeMessage(rules *request.Rules, d *notifier.Delivery, backup string) *message {
	ch := d.Lane.Channel
	return &message{
		sms:     channeltable.Rows[ch].StopReplies,
		typ:     d.Type,
		own:     source{account: d.Lane.Account},
		backup:  source{account: backup},
		code:    isCode(rules, d),
		hasLink: hasLinks(rules, d.Type),
	}
}

// HasLinks reports whether a type's policy enables unsubscribe links.
func (m *Manager) HasLinks(typ string) bool { return hasLinks(m.rules(), typ) }

func hasLinks(rules *request.Rules, typ string) bool {
	p := rules.Policies.Policy(typ)
	return p != nil && p.Unsubscribe
}

// isCode reports whether d's type has a one-time code.
func isCode(rules *request.Rules, d *notifier.Delivery) bool {
	p := rules.Policies.Policy(d.Type)
	if p == nil {
		return false
	}
	for _, variable := range p.Data {
		if variable.Code {
			return true
		}
	}
	return false
}
