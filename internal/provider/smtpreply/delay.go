package smtpreply

import (
	"strconv"

	"github.com/emersion/go-smtp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// DelayCause is why a server has postponed an email. All causes share notifier.ReasonThrottled.
type DelayCause int

// The causes of a delay.
const (
	DelayUnexplained DelayCause = iota
	// DelayLimit is a limit on the account's rate, quota or connections.
	DelayLimit
	// DelayAddress affects one recipient, as greylisting or a full mailbox does.
	DelayAddress
	DelayUnavailable
)

// subjectSystem is the subject of an enhanced code about the mail system itself.
const subjectSystem = 3

// storedReply matches a reply's code, the parts of its enhanced code, and its text.
var storedReply = lazyregexp.New(`^(\d{3})(?:[ -](\d)\.(\d{1,3})\.(\d{1,3}))?\b ?(.*)`)

// parseStored returns the reply in a stored status, or nil if it has none.
func parseStored(status string) *smtp.SMTPError {
	m := storedReply.FindStringSubmatch(status)
	if m == nil {
		return nil
	}
	reply := &smtp.SMTPError{Message: m[5]}
	reply.Code, _ = strconv.Atoi(m[1])
	for i := range reply.EnhancedCode {
		reply.EnhancedCode[i], _ = strconv.Atoi(m[2+i]) // zero without an enhanced code
	}
	return reply
}

// fullMailboxCode matches the enhanced code of a full mailbox. It may be all that remains of a bounce.
var fullMailboxCode = lazyregexp.New(`(?:^|[ -])[45]\.2\.2(?:$|[^.\d])`)

// IsFullMailbox reports whether the stored status of an attempt or a bounce reports a full mailbox.
func IsFullMailbox(status string) bool {
	if reply := parseStored(status); reply != nil {
		if _, blamesAccount := FindAccountFault(reply, false, false); blamesAccount {
			return false
		}
	}
	return fullMailboxCode.MatchString(status) || ReportsFullMailbox(Normalize(status))
}

// FindDelayCause returns the cause that the stored status of a throttled attempt reports.
func FindDelayCause(status string) DelayCause {
	reply := parseStored(status)
	if reply == nil {
		return DelayUnexplained
	}
	fault, _ := FindAccountFault(reply, false, false)
	text, subject := Normalize(reply.Message), reply.EnhancedCode[1]
	switch {
	case fault.Reason == notifier.ReasonThrottled, ReportsConnectionLimit(text):
		return DelayLimit
	case ReportsGreylisting(text), ReportsFullMailbox(text), subject == subjectMailbox:
		return DelayAddress
	case reply.Code == 421, subject == subjectSystem:
		return DelayUnavailable
	}
	return DelayUnexplained
}
