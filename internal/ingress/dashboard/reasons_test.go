package dashboard_test

import (
	"net/http"
	"slices"
	"strings"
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
	for effects, words := range []string{"Nothing has reached the recipient", "The message may have arrived once", "The message may have arrived up to 2 times"} {
		for r, state := range states {
			n := f.addNotification(notifier.Notification{Type: "price_drop", Recipient: "u_1", AcceptedAt: time.Now()},
				notifier.DeliveryState{Channel: notifier.ChannelAPNs, Account: "shop", State: state, Reason: r, PossibleEffects: effects})
			s.get(t, "/notifications/"+n.ID.String()).wantText(t, http.StatusOK, words+"; ", "Reason code "+string(r))
		}
	}
	now := time.Now()
	for _, r := range append(notifier.AllAttemptReasons(), notifier.ReasonClaimHeld) {
		n := f.addNotification(notifier.Notification{Type: "price_drop", Recipient: "u_1", AcceptedAt: now},
			notifier.DeliveryState{Channel: notifier.ChannelAPNs, Account: "shop", State: notifier.StatePending, Reason: notifier.ReasonBackoff,
				Attempts: []notifier.AttemptView{{StartedAt: &now, FinishedAt: &now, Outcome: "not_sent", Reason: r}}})
		s.get(t, "/notifications/"+n.ID.String()).wantText(t, http.StatusOK, ". This attempt sent nothing; ")
	}
}

func TestNotification_ArrivedAtAnotherAddress(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	page := newSite(f.config()).get(t, "/notifications/"+f.notifications[5].ID.String())
	page.wantText(t, http.StatusOK, "Sent to 1 of 3 addresses", "This delivery has not arrived; fix the cause")
	if got := page.text("main"); strings.Contains(got, "has reached the recipient") {
		t.Errorf("the page denies that the push arrived: %s", got)
	}
}
