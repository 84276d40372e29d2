package smtpreply

import (
	"slices"

	"github.com/emersion/go-smtp"
)

var (
	// causeCodes are the reply codes that name a cause by themselves: an invalid, foreign or full mailbox, or a domain
	// without a mail server (RFC 5321 section 4.2.3, RFC 7504).
	causeCodes = []int{501, 551, 552, 553, 556}
	// decisionText matches a deliberate refusal, or one that concerns the destination.
	decisionText = AnyOf(`\b(?:policy|reputation|abuse|bann?ed|denied|prohibit\w*|junk|unsolicited|suppress\w*|bounce\w*|unsubscribed)\b`,
		`block|black[ -]?list`, `\b(?:account|domain|host|alias|unroute?able|headers?)\b`)
)

// NamesNoCause reports whether a permanent reply blames neither the recipient, the message nor a policy. Such a reply may
// come from a relay that is broken. quotesRecipient is true if the reply contains the recipient's address.
func NamesNoCause(reply *smtp.SMTPError, quotesRecipient bool) bool {
	if slices.Contains(causeCodes, reply.Code) || reply.EnhancedCode[1] == subjectPolicy {
		return false
	}
	text := Normalize(reply.Message)
	return !decisionText.MatchString(text) && !mailboxText.MatchString(text) && !blamesRecipientOrMessage(reply, quotesRecipient)
}
