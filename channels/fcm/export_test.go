package fcm

import (
	"net/http"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/channelstest"
)

// Answers returns a conformance case for each response rule.
func Answers() []channelstest.Case {
	var cases []channelstest.Case
	for _, row := range responseRules {
		c := channelstest.Answer(row.status, row.code, channels.Result{Outcome: row.outcome, Reason: row.reason, RetryAfter: row.wait})
		if row.code != "" {
			c.Want.ProviderStatus = c.Name
		}
		switch {
		case row.code == thirdParty:
			c.Want.AddressOnly = true
		case row.code == badToken:
			c.Fault.Reason = "INVALID_ARGUMENT message.token"
		case row.status == http.StatusUnauthorized && row.code == "":
			// An immediate retry with a new access token may succeed.
			c.Want.Reason, c.Want.Again = notifier.ReasonNone, true
		case row.status == http.StatusTooManyRequests:
			c.Want.RetryAfter, c.Want.AccountWide = quotaWait, true
		}
		cases = append(cases, c)
	}
	return cases
}
