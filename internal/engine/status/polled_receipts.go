package status

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
)

// ofPolledReceipts returns the problem, if any, of an account that reports its failures in polled receipts. Its messages
// end as sent, so none waits. A failing type does not cover this, because it ignores receipts that are read late.
func ofPolledReceipts(id account.Key, a alarm.AccountView) (p Problem, found bool) {
	switch {
	case a.PollOutage >= stoppedAfter:
		return newAccountProblem(PollsFailing, id), true
	case a.ReceiptsStopped:
		return newAccountProblem(ReceiptsStopped, id), true
	case id.Channel == notifier.ChannelExpo && a.State == alarm.AccountRejecting:
		p = newAccountProblem(PushesRejected, id)
		p.Detail += "; last response: " + a.LastResponse
		return p, true
	}
	return Problem{}, false
}
