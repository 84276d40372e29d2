package apns

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/channelstest"
)

// Answers returns a conformance case for each response rule.
func Answers() []channelstest.Case {
	var cases []channelstest.Case
	for _, row := range responseRules {
		c := channelstest.Answer(row.status, row.name,
			channels.Result{Outcome: row.outcome, Reason: row.reason, AccountWide: row.name == tooManyTokens})
		c.Want.ProviderStatus = c.Name
		c.Want.AddressOnly, c.Want.Routine = row.name == "TooManyRequests", row.name == "TooManyRequests"
		if row.name == expiredToken {
			// The authentication token was just signed, so renewing it would not help.
			c.Want.Reason = notifier.ReasonBadCredentials
		}
		cases = append(cases, c)
	}
	return cases
}
