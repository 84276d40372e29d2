package dashboard_test

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestNotification_UnknownPushStatesTheChoice(t *testing.T) {
	t.Parallel()
	unknown := func(channel notifier.Channel, hop int) notifier.DeliveryState {
		return notifier.DeliveryState{Channel: channel, Hop: hop, State: "unknown", Reason: "worker_lost", PossibleEffects: 1}
	}
	restored := unknown("apns", 0)
	now := time.Now()
	restored.Attempts = []notifier.AttemptView{{StartedAt: &now, FinishedAt: &now, Outcome: "unknown", Reason: notifier.ReasonLedgerRewound}}
	fallback := notifier.DeliveryState{Channel: "sms", Hop: 2, State: "sent", PossibleEffects: 1}
	type advice struct{ searchLog, acceptLoss, sendAgain bool }
	type deliveries = []notifier.DeliveryState
	choice := advice{acceptLoss: true, sendAgain: true}
	for name, tc := range map[string]struct {
		deliveries deliveries
		want       advice
	}{
		"apns":                 {deliveries{unknown("apns", 0)}, choice},
		"webpush":              {deliveries{unknown("webpush", 0)}, choice},
		"push after a restore": {deliveries{restored}, choice},
		"push with a fallback": {deliveries{unknown("fcm", 1), fallback}, advice{acceptLoss: true}},
		"sms":                  {deliveries{unknown("sms", 0)}, advice{searchLog: true}},
	} {
		f := newFake(t)
		n := f.addNotification(notifier.Notification{Type: "price_drop", Recipient: "u_1", AcceptedAt: now}, tc.deliveries...)
		text := newSite(f.config()).get(t, "/notifications/"+n.ID.String()).text("main")
		got := advice{
			searchLog:  strings.Contains(text, "provider's log"),
			acceptLoss: strings.Contains(text, "accept a possible loss"),
			sendAgain:  strings.Contains(text, "risk a second alert"),
		}
		if got != tc.want {
			t.Errorf("%s: got %+v, want %+v: %s", name, got, tc.want, text)
		}
	}
}
