package apns

import (
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/channelstest"
	"github.com/notifier/notifier/internal/provider/apnsreply"
)

// Answers returns a conformance case for each response rule.
func Answers() []channelstest.Case {
	var cases []channelstest.Case
	for _, row := range apnsreply.Rules() {
		c := channelstest.Answer(row.Status, row.Name,
			channels.Result{Outcome: row.Outcome, Reason: row.Reason, AccountWide: row.Name == apnsreply.TooManyTokenUpdates})
		c.Want.ProviderStatus = c.Name
		c.Want.AddressOnly, c.Want.Routine = row.Name == "TooManyRequests", row.Name == "TooManyRequests"
		cases = append(cases, c)
	}
	return cases
}
