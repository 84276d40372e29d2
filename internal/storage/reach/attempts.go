package reach

import "github.com/notifier/notifier"

// AttemptNumbers returns the number to display for each of a delivery's attempts, counting from 1. Fences are
// unsuitable, because leases without a request advance them too.
//
// A late result has the number of the attempt that it belongs to. If there is none, as for a lookup before a retry,
// its number is 0.
func AttemptNumbers(attempts []notifier.AttemptView) []int {
	numbers := make([]int, len(attempts))
	count := 0
	for i, a := range attempts {
		switch {
		case !a.Late:
			count++
			numbers[i] = count
		case i > 0 && attempts[i-1].Fence == a.Fence:
			numbers[i] = numbers[i-1]
		}
	}
	return numbers
}

// UnsentAttempt returns a stand-in for a delivery's last attempt, which provably sent nothing. A ledger that does not
// load the attempts adds it, because notifier.Classify reads the last one.
func UnsentAttempt(reason notifier.Reason) notifier.AttemptView {
	return notifier.AttemptView{Outcome: notifier.OutcomeNotSent.String(), Reason: reason}
}
