package delivery

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestRetriesUnexplained(t *testing.T) {
	t.Parallel()
	const rejected, unknown = notifier.OutcomeRejected, notifier.OutcomeUnknown
	due := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	// The delivery waits in a backlog for an hour. Its earlier attempts then end a minute apart.
	const first = time.Hour
	twice := []notifier.Outcome{rejected, rejected}
	for name, tc := range map[string]struct {
		terms      notifier.Terms
		earlier    []notifier.Outcome
		unreadable bool
		sent       time.Duration // the account's last send, after the delivery became due
		want       bool
	}{
		"first rejection on a busy account":          {sent: first, want: true},
		"second rejection on a busy account":         {earlier: twice[:1], sent: first + time.Second, want: true},
		"third rejection on a busy account":          {earlier: twice, sent: first + time.Minute + time.Second},
		"third rejection on an idle account":         {earlier: twice, sent: -time.Hour, want: true},
		"outage that began during the backlog":       {earlier: twice, sent: first - time.Second, want: true},
		"last send before the previous rejection":    {earlier: twice, sent: first + time.Second, want: true},
		"second rejection after an unknown outcome":  {earlier: []notifier.Outcome{unknown, rejected}, sent: 2 * first, want: true},
		"unreadable attempts":                        {earlier: twice, unreadable: true, sent: 2 * first, want: true},
		"unknown: stop":                              {terms: notifier.Terms{Unknown: notifier.UnknownStop}},
		"unknown: resend_keyed without a key window": {terms: notifier.Terms{Unknown: notifier.UnknownResendKeyed}},
		"hop with a fallback":                        {terms: notifier.Terms{Hop: 1, GiveUpAfter: time.Minute}},
		"last hop":                                   {terms: notifier.Terms{Hop: 2}, want: true},
		"last attempt":                               {terms: notifier.Terms{Retry: notifier.Retry{MaxAttempts: 2}}, earlier: twice[:1]},
	} {
		l := &ledger.Leased{Delivery: notifier.Delivery{Order: notifier.OrderSendFirst, AcceptedAt: due, SendAt: due, Terms: tc.terms}, Tries: len(tc.earlier)}
		var attempts []notifier.AttemptView
		for i, o := range tc.earlier {
			attempts = append(attempts, notifier.AttemptView{Outcome: o.String(), FinishedAt: new(due.Add(first + time.Duration(i)*time.Minute))})
		}
		if tc.unreadable {
			attempts = nil
		}
		if got := retriesUnexplained(l, due.Add(tc.sent), func() []notifier.AttemptView { return attempts }); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}
