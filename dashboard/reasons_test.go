package dashboard_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

// Every reason is explained with its possible effects and the next step.
func TestNotification_EveryReason(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	s := newSite(f.config())
	states := map[notifier.Reason]notifier.State{}
	for _, r := range notifier.AllWaitReasons() {
		states[r] = notifier.StatePending
	}
	for _, r := range notifier.AllEndReasons() {
		states[r] = notifier.StateDead
		if slices.Contains([]notifier.Reason{notifier.ReasonReplyLost, notifier.ReasonTimeOut}, r) {
			states[r] = notifier.StateUnknown
		}
	}
	for effects, words := range []string{"nothing has reached the recipient", "the message may have arrived once", "the message may have arrived up to 2 times"} {
		for r, state := range states {
			n := f.addNotification(notifier.Notification{Type: "price_drop", Recipient: "u_1", AcceptedAt: time.Now()},
				notifier.DeliveryState{Channel: notifier.ChannelAPNs, Account: "shop", State: state, Reason: r, PossibleEffects: effects})
			s.get(t, "/notifications/"+n.ID.String()).wantText(t, http.StatusOK, fmt.Sprintf("%s: %s; ", r, words))
		}
	}
	now := time.Now()
	for _, r := range notifier.AllAttemptReasons() {
		n := f.addNotification(notifier.Notification{Type: "price_drop", Recipient: "u_1", AcceptedAt: now},
			notifier.DeliveryState{Channel: notifier.ChannelAPNs, Account: "shop", State: notifier.StatePending, Reason: notifier.ReasonBackoff,
				Attempts: []notifier.AttemptView{{StartedAt: &now, FinishedAt: &now, Outcome: "not_sent", Reason: r}}})
		s.get(t, "/notifications/"+n.ID.String()).wantText(t, http.StatusOK, string(r)+": nothing has reached the recipient; ")
	}
}
