package webpush

import (
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/channelstest"
)

// Answers returns a conformance case for each response rule.
func Answers() []channelstest.Case {
	// Real response bodies for the rules that match a substring.
	said := map[string]string{"vapid": "VapidPkHashMismatch", "jwt": "invalid JWT provided", "unauthorized": "UnauthorizedRegistration"}
	var cases []channelstest.Case
	for _, row := range responseRules {
		reason := said[row.words]
		if row.errno != 0 {
			reason = fmt.Sprint(row.errno)
		}
		cases = append(cases, channelstest.Answer(row.status, reason,
			channels.Result{Outcome: row.outcome, Reason: row.reason, AddressOnly: row.reason == notifier.ReasonBadCredentials}))
	}
	return cases
}
