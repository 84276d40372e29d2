package status

import (
	"fmt"
	"maps"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
)

// ofPolledReceipts returns the problem, if any, of an account that reports its failures in polled receipts. Its messages
// end as sent, so none waits. A failing type does not cover this, because it ignores receipts that are read late.
func ofPolledReceipts(id AccountID, a Account) (p Problem, found bool) {
	switch {
	case a.PollOutage >= stoppedAfter:
		return Problem{
			Subject:   Subject{Account: id},
			Summary:   fmt.Sprintf("Receipts cannot be fetched on %s, so failed pushes go unnoticed", id.Channel),
			Detail:    fmt.Sprintf("Receipts cannot be fetched for %s, so failed pushes go unnoticed", id),
			Remedy:    "see the server log",
			AfterSend: true,
		}, true
	case a.ReceiptsOverdue:
		return overdueReceiptsProblem(id), true
	case id.Channel == notifier.ChannelExpo && a.View.State == alarm.AccountRejecting:
		return Problem{
			Subject: Subject{Account: id},
			Summary: fmt.Sprintf("An account on %s rejects nearly all messages", id.Channel),
			Detail:  fmt.Sprintf("%s rejects nearly all messages; last response: %s", id, a.View.LastResponse),
		}, true
	}
	return Problem{}, false
}

// OverdueReceipts returns a problem for each selected account whose receipts are overdue, unless it is paused.
func OverdueReceipts(q Queue, selected func(Account) bool) (problems []Problem) {
	for _, id := range slices.SortedFunc(maps.Keys(q.Accounts), AccountID.compare) {
		if a := q.Accounts[id]; a.ReceiptsOverdue && !a.Paused && selected(a) {
			problems = append(problems, overdueReceiptsProblem(id))
		}
	}
	return problems
}

func overdueReceiptsProblem(id AccountID) Problem {
	const symptom = "have had no receipt for 30 minutes, so they may not be arriving"
	return Problem{
		Subject:   Subject{Account: id},
		Summary:   fmt.Sprintf("Pushes on %s %s", id.Channel, symptom),
		Detail:    fmt.Sprintf("Pushes through %s %s", id, symptom),
		Remedy:    "check the provider's status page",
		AfterSend: true,
	}
}
