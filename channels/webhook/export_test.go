package webhook

import (
	"fmt"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/channelstest"
)

// Answers returns a conformance case for each response rule.
func Answers() []channelstest.Case {
	var cases []channelstest.Case
	for _, row := range responseRules {
		cases = append(cases, channelstest.Answer(row.status, "",
			channels.Result{Outcome: row.outcome, Reason: row.reason, ProviderStatus: fmt.Sprint(row.status)}))
	}
	return cases
}
