package webhook

import (
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/channelstest"
)

// SimulatedError follows the status code in the result of the simulator's error responses.
const SimulatedError = ` {"ok":false,"reason":""}`

// Answers returns a conformance case for each response rule.
func Answers() []channelstest.Case {
	var cases []channelstest.Case
	for _, row := range responseRules {
		status := fmt.Sprint(row.status)
		if row.outcome != notifier.OutcomeInvalidAddress {
			status += SimulatedError
		}
		want := channels.Result{Outcome: row.outcome, Reason: row.reason, ProviderStatus: status, NotFinal: row.reason == notifier.ReasonRefused}
		cases = append(cases, channelstest.Answer(row.status, "", want))
	}
	return cases
}
