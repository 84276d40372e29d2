package smtpreply

import (
	"slices"
	"strings"

	"github.com/emersion/go-smtp"
)

var (
	// causeCodes are the reply codes that name a cause by themselves: an invalid, foreign or full mailbox, or a domain
	// without a mail server (RFC 5321 section 4.2.3, RFC 7504).
	causeCodes = []int{501, 551, 552, 553, 556}
	// decisionText matches a deliberate refusal.
	decisionText = AnyOf(`\b(?:policy|reputation|abuse|bann?ed|denied|prohibit\w*|junk|unsolicited|suppress\w*|bounce\w*|unsubscribed)\b`,
		`block|black[ -]?list`, `\bheaders?\b`)
	// destinationText matches a refusal that concerns the destination.
	destinationText = AnyOf(`\b(?:account|domain|host|alias|unroute?able)\b`)
)

// NamesNoCause reports whether a permanent reply blames neither the recipient, the message nor a policy. Such a reply may
// come from a relay that is broken. quotesRecipient is true if the reply contains the recipient's address.
func NamesNoCause(reply *smtp.SMTPError, quotesRecipient bool) bool {
	if BlamesDestination(reply) || reply.EnhancedCode[1] == subjectPolicy {
		return false
	}
	return !decisionText.MatchString(Normalize(reply.Message)) && !blamesRecipientOrMessage(reply, quotesRecipient)
}

// BlamesDestination reports whether a permanent reply blames the recipient's mailbox or its domain.
func BlamesDestination(reply *smtp.SMTPError) bool {
	subject := reply.EnhancedCode[1]
	if slices.Contains(causeCodes, reply.Code) || subject == subjectAddress || subject == subjectMailbox {
		return true
	}
	text := Normalize(reply.Message)
	if subject == subjectPolicy {
		// Postfix puts the recipient and this label before the refusals of its restrictions, even one that applies to everyone.
		text = strings.Replace(text, "recipient address rejected:", "", 1)
	}
	blamesMailbox := mailboxText.MatchString(text) || unknownUserText.MatchString(text) || fullMailboxText.MatchString(text)
	return blamesMailbox || destinationText.MatchString(text)
}
