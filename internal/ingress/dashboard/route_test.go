package dashboard_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestNotification_ExplainsRoute(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	s := newSite(f.config())
	expiry := time.Now().Add(time.Hour)
	gaveUp := notifier.DeliveryState{State: notifier.StateSuppressed, Reason: notifier.ReasonGaveUp}
	sent := notifier.DeliveryState{State: notifier.StateSent, PossibleEffects: 1}
	for _, tc := range []struct {
		push, sms notifier.DeliveryState
		want      []string
	}{
		{sent, gaveUp, []string{"Sent by apns.main (step 1 of 2)", "not needed, because step 1 was sent"}},
		{gaveUp, sent, []string{"Sent by sms.main (step 2 of 2)", "its give_up_after deadline passed"}},
		{notifier.DeliveryState{State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost}, gaveUp, []string{"step 1 may have arrived"}},
		{notifier.DeliveryState{State: notifier.StateSending},
			notifier.DeliveryState{State: notifier.StatePending, Reason: notifier.ReasonNextChannel, NextAttemptAt: &expiry},
			[]string{"waiting for the outcome of step 1"}},
	} {
		tc.push.Channel, tc.push.Account, tc.push.Hop = notifier.ChannelAPNs, "main", 1
		tc.sms.Channel, tc.sms.Account, tc.sms.Hop = notifier.ChannelSMS, "main", 2
		n := f.addNotification(notifier.Notification{Type: "login_code", Recipient: "u_1", AcceptedAt: time.Now()}, tc.push, tc.sms)
		page := s.get(t, "/notifications/"+n.ID.String())
		page.wantText(t, http.StatusOK, tc.want...)
		if text := page.text("main"); strings.Contains(text, "next attempt") || strings.Contains(text, "this redrive") || strings.Contains(text, "gave_up: nothing") {
			t.Errorf("the page has advice that does not apply to a route: %s", text)
		}
	}
	s.get(t, "/policies").wantText(t, http.StatusOK, "apns (for up to 20 s), together with fcm, then sms")
}

// A redrive of a route copies its fallbacks, which can go unused although no original delivery arrived.
func TestNotification_ExplainsUnusedRedrive(t *testing.T) {
	t.Parallel()
	const originalArrived = "the original delivery arrived"
	for hop, want := range map[int]string{0: originalArrived, 2: "the route skipped or left this step"} {
		f := newFake(t)
		original := notifier.DeliveryState{Channel: notifier.ChannelSMS, Account: "main", Hop: hop, State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed}
		redrive := notifier.DeliveryState{Channel: notifier.ChannelSMS, Account: "main", Hop: hop, State: notifier.StateSuppressed, Reason: notifier.ReasonGaveUp}
		n := f.addNotification(notifier.Notification{Type: "login_code", Recipient: "u_1", AcceptedAt: time.Now()}, original, redrive)
		n.Deliveries[1].RedriveOf = n.Deliveries[0].ID
		page := newSite(f.config()).get(t, "/notifications/"+n.ID.String())
		page.wantText(t, http.StatusOK, want)
		if hop > 0 && strings.Contains(page.text("main"), originalArrived) {
			t.Errorf("the page reports that an unsent delivery arrived: %s", page.text("main"))
		}
	}
}

// quietHoursNow returns a policy line with quiet hours that include the current time.
func quietHoursNow() string {
	now := time.Now().UTC()
	return fmt.Sprintf("quiet_hours: {from: %q, to: %q, zone: UTC}", now.Add(-time.Hour).Format("15:04"), now.Add(3*time.Hour).Format("15:04"))
}

func (s *reasonEnv) sendVersion(t *testing.T, r *reasonRow, version int) *tracked {
	return s.send(t, s.running, r, message{key: fmt.Sprint(r.reason, version), more: fmt.Sprintf(`, "entity": "e", "version": %d`, version)})
}

func sendAfterNewerVersion(t *testing.T, s *reasonEnv, r *reasonRow) {
	s.sendVersion(t, r, 2)
	s.sendVersion(t, r, 1).waitForReason(t, r)
}

func sendWhileOlderVersionInFlight(t *testing.T, s *reasonEnv, r *reasonRow) {
	occupySlot := func(o message) {
		receiver := s.newStalledReceiver(t)
		o.url = receiver.URL
		s.send(t, s.running, r, o)
		eventually(t, func() bool { return receiver.waiting.Load() > 0 }, func() string { return "the receiver is called" })
	}
	occupySlot(message{more: `, "entity": "e", "version": 1`})
	s.sendVersion(t, r, 2).waitForReason(t, r)
	// Fill the account's other slot, so that version 2 is not leased again while the test
	// reads its page. The replay makes it the row's latest notification.
	occupySlot(message{key: "second slot", recipient: "others"})
	s.sendVersion(t, r, 2).waitForReason(t, r)
}

func sendBehindPausedStep(t *testing.T, s *reasonEnv, r *reasonRow) {
	s.pause(t, r)
	s.send(t, s.running, r, message{fallback: "+4930123457"})
}
