package status

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
)

// OfAccounts returns the problems that the accounts' current views show, sorted by component and account. None is critical,
// because that depends on the deliveries that wait for the account; see ofQueue.
func OfAccounts(views iter.Seq2[account.Key, alarm.AccountView]) (problems []Problem) {
	for key, v := range views {
		add := func(kind *Kind, active bool, since time.Time, lastResponse string) {
			if active {
				p := newAccountProblem(kind, key)
				p.Since, p.LastResponse = since, lastResponse
				problems = append(problems, p)
			}
		}
		add(AccountDegraded, v.Degraded(), v.Since, v.LastResponse)
		add(PartlyFailing, v.State == alarm.AccountPartlyFailing, v.Since, v.LastResponse)
		add(Rejecting, v.Rejecting, v.Since, v.LastResponse)
		add(Stalled, v.Stalled, v.Since, v.LastResponse)
		add(RetriesDeferred, !v.RetriesDeferredSince.IsZero(), v.RetriesDeferredSince, "")
		add(SuppressionSuspended, v.SuppressionSuspended, time.Time{}, "")
		add(ReceiptsOverdue, v.ReceiptsOverdue, time.Time{}, "")
	}
	slices.SortStableFunc(problems, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.Kind.Component, b.Kind.Component), compareKeys(a.Subject.Account, b.Subject.Account))
	})
	return problems
}

func newAccountProblem(kind *Kind, key account.Key) Problem { return New(kind, Subject{Account: key}) }

func compareKeys(a, b account.Key) int {
	return cmp.Or(cmp.Compare(a.Channel, b.Channel), cmp.Compare(a.Name, b.Name))
}
