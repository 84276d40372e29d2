package dashboard_test

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

const digestEmail = `{"subject": "Your week", "text": "Three articles.", "from": "Shop <news@example.com>",
 "html": "<h1 style='color:#0a0'>Your week</h1><p>Three <a href='https://example.com/1'>articles</a>.</p><img src='https://example.com/pixel.png' alt=''><script>alert(1)</script>"}`

func newIncidentFake(t testing.TB, now time.Time) *fake {
	t.Helper()
	f := newFake(t)
	ago := func(d time.Duration) *time.Time { at := now.Add(-d); return &at }
	attempt := func(back time.Duration, outcome notifier.Outcome, r notifier.Reason, status string) notifier.AttemptView {
		return notifier.AttemptView{Fence: 1, StartedAt: ago(back), FinishedAt: ago(back - 2*time.Second), Outcome: outcome.String(), Reason: r,
			ProviderStatus: status, ProviderID: "8d5b1f5e", Worker: "node-1/7f3a"}
	}
	sent := f.addNotification(notifier.Notification{Type: "price_drop", Recipient: "u_42", AcceptedAt: now.Add(-5 * time.Minute), Repeats: 2},
		notifier.DeliveryState{Channel: notifier.ChannelAPNs, Account: "shop", Address: "740f…19e7", State: notifier.StateSent, PossibleEffects: 1,
			Attempts: []notifier.AttemptView{attempt(5*time.Minute, notifier.OutcomeSent, "", "200")}})
	f.contents[sent.Deliveries[0].ID] = notifier.Content(`{"push_type":"alert","payload":{"aps":{"alert":{"title":"Now 20 % off","body":"The lamp that you like costs 40 €."}},"url":"https://shop.example/lamp"}}`)
	for _, who := range []string{"u_7", "u_8", "u_9"} {
		n := f.addNotification(notifier.Notification{Type: "weekly_digest", Recipient: who, AcceptedAt: now.Add(-12 * time.Minute)},
			notifier.DeliveryState{Channel: notifier.ChannelEmail, Account: "main", Address: "a…m", State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost,
				PossibleEffects: 1, Attempts: []notifier.AttemptView{attempt(12*time.Minute, notifier.OutcomeUnknown, notifier.ReasonReplyLost, "")}})
		f.contents[n.Deliveries[0].ID] = notifier.Content(digestEmail)
	}
	next := now.Add(9 * time.Minute)
	f.addNotification(notifier.Notification{Type: "login_code", Recipient: "ann@example.com", AcceptedAt: now.Add(-time.Minute)},
		notifier.DeliveryState{Channel: notifier.ChannelAPNs, Account: "shop", Address: "9a01…77c2", State: notifier.StatePending, Reason: notifier.ReasonThrottled, NextAttemptAt: &next})
	f.addNotification(notifier.Notification{Type: "order_shipped", Recipient: "u_42", AcceptedAt: now.Add(-3 * time.Hour)},
		notifier.DeliveryState{Channel: notifier.ChannelAPNs, Account: "shop", Address: "740f…19e7", State: notifier.StateSent, PossibleEffects: 2,
			Attempts: []notifier.AttemptView{attempt(3*time.Hour, notifier.OutcomeUnknown, notifier.ReasonTimeOut, ""), attempt(179*time.Minute, notifier.OutcomeSent, "", "200")}},
		notifier.DeliveryState{Channel: notifier.ChannelSMS, Account: "main", Address: "+1…0", State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed,
			Attempts: []notifier.AttemptView{attempt(3*time.Hour, notifier.OutcomeNotSent, notifier.ReasonUnreachable, "")}},
		notifier.DeliveryState{Channel: notifier.ChannelEmail, Account: "main", Address: "a…m", State: notifier.StateSuppressed, Reason: notifier.ReasonCapped})
	hour := now.UTC().Truncate(time.Hour)
	f.unresolved = []ledger.UnresolvedGroup{
		{Type: "weekly_digest", Channel: notifier.ChannelEmail, Account: "main", State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost,
			Hour: now.Add(2*time.Second - 12*time.Minute).UTC().Truncate(time.Hour), Count: 3, Oldest: now.Add(-12 * time.Minute)},
		{Type: "order_shipped", Channel: notifier.ChannelSMS, Account: "main", State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed,
			Hour: hour.Add(-3 * time.Hour), Count: 1204, Oldest: now.Add(-3 * time.Hour)},
	}
	f.accounts = []alarm.AccountView{
		{Channel: notifier.ChannelAPNs, Name: "shop", State: alarm.AccountWorking},
		{Channel: notifier.ChannelEmail, Name: "main", State: alarm.AccountWorking, Limit: 3, MaxInFlight: 16},
		{Channel: notifier.ChannelSMS, Name: "main", State: alarm.AccountStopped, Why: notifier.ReasonBadCredentials, Since: now.Add(-8 * time.Minute)},
	}
	f.fanouts = []fanout.Fanout{{ID: fanout.ID("default", "k"), Key: "truck-7", Type: "order_shipped", CreatedAt: now, ClosesAt: now.Add(time.Hour)}}
	f.suppressions = []notifier.Suppression{{ID: "sup_1", Address: notifier.Address{Value: "ann@example.com"}, Cause: notifier.CauseComplaint, At: now}}
	f.degraded = degradations(status.Paused, status.RedisConfig)
	f.pauses = []notifier.Pause{{ID: notifier.PausePrefix + "a1", Type: "price_drop", Cause: notifier.PauseOperator, By: "ann", Why: "wrong prices", Since: now.Add(-40 * time.Minute)}}
	for i := range 90 {
		at := now.Add(-time.Duration(i) * 15 * time.Minute)
		n := int64(900 + 600*(i%7))
		for _, one := range []ledger.Tally{
			{Type: "order_shipped", Channel: notifier.ChannelAPNs, State: notifier.StatePending, Count: n},
			{Type: "order_shipped", Channel: notifier.ChannelAPNs, State: notifier.StateSent, Count: n},
			{Type: "price_drop", Channel: notifier.ChannelEmail, State: notifier.StateSent, Count: n / 3},
		} {
			one.From = at
			f.tallies = append(f.tallies, one)
		}
	}
	f.tallies = append(f.tallies,
		ledger.Tally{From: now, Type: "weekly_digest", Channel: notifier.ChannelEmail, State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost, Count: 3},
		ledger.Tally{From: now.Add(-3 * time.Hour), Type: "order_shipped", Channel: notifier.ChannelSMS, State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed, Count: 1204},
		ledger.Tally{From: now, Type: "order_shipped", Metric: tally.Replays, Count: 17})
	return f
}
