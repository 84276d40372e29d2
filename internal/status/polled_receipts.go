package status

import (
	"fmt"

	"github.com/notifier/notifier"
)

// ofPolledReceipts returns the problem, if any, of an account that reports its failures in polled receipts. Its messages
// end as sent, so none waits. A failing type does not cover this, because it ignores receipts that are read late.
func ofPolledReceipts(id AccountID, a Account) (p Problem, found bool) {
	switch {
	case a.PollOutage >= stoppedAfter:
		return Problem{
			Subject: Subject{Account: id},
			Summary: fmt.Sprintf("Receipts cannot be fetched on %s, so failed pushes go unnoticed", id.Channel),
			Detail:  fmt.Sprintf("Receipts cannot be fetched for %s, so failed pushes go unnoticed", id),
			Remedy:  "see the server log",
		}, true
	case id.Channel == notifier.ChannelExpo && a.View.State == notifier.AccountRejecting:
		return Problem{
			Subject: Subject{Account: id},
			Summary: fmt.Sprintf("An account on %s rejects nearly all messages", id.Channel),
			Detail:  fmt.Sprintf("%s rejects nearly all messages; last response: %s", id, a.View.LastResponse),
		}, true
	}
	return Problem{}, false
}
