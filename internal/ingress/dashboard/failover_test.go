package dashboard_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
)

func TestFailover_IsShown(t *testing.T) {
	t.Parallel()
	f, now := newFake(t), time.Now()
	f.accounts = []alarm.AccountView{
		{Channel: notifier.ChannelEmail, Name: "main", State: alarm.AccountStopped, Why: notifier.ReasonBreaker, FailedOverTo: "spare"},
		{Channel: notifier.ChannelSMS, Name: "main", State: alarm.AccountWorking, FailedOverTo: "other", Forced: true},
	}
	n := f.addNotification(notifier.Notification{Type: "weekly_digest", Recipient: "u_1", AcceptedAt: now},
		notifier.DeliveryState{Channel: notifier.ChannelEmail, Account: "main", State: notifier.StateSent, PossibleEffects: 1,
			Attempts: []notifier.AttemptView{{StartedAt: &now, FinishedAt: &now, Outcome: "sent", Account: "spare"}}})
	s := newSite(f.config())
	s.get(t, "/").wantText(t, http.StatusOK, "its deliveries are sent through spare", "failed over to other (forced)")
	s.get(t, "/accounts?id=email.main").wantText(t, http.StatusOK, "failed over to spare")
	s.get(t, "/notifications/"+n.ID.String()).wantText(t, http.StatusOK, "Accepted by the email provider of the backup account spare")
}

func TestStalledAccount(t *testing.T) {
	t.Parallel()
	now := time.Now()
	f := newIncidentFake(t, now)
	f.accounts = []alarm.AccountView{
		{Channel: notifier.ChannelEmail, Name: "main", State: alarm.AccountStalled, Since: now.Add(-11 * time.Minute), LastResponse: "421 4.3.2 Service not available"},
	}
	s := newSite(f.config())
	s.get(t, "/").wantText(t, http.StatusOK, "email.main stopped sending 11 min ago: its requests are failing. Last response: 421 4.3.2 Service not available", "email.main stalled")
	s.get(t, "/accounts?id=email.main").wantText(t, http.StatusOK, "Its requests are failing.", "Last response: 421 4.3.2 Service not available")
}

func TestDeferredRetries(t *testing.T) {
	t.Parallel()
	now := time.Now()
	f := newIncidentFake(t, now)
	f.accounts = []alarm.AccountView{
		{Channel: notifier.ChannelWebhook, Name: "out", State: alarm.AccountWorking, RetriesDeferredSince: now.Add(-11 * time.Minute)},
	}
	newSite(f.config()).get(t, "/").wantText(t, http.StatusOK, "webhook.out: retries have been waiting for 11 min")
	for want, holds := range map[string]bool{"reason=retry_budget": false, "reason=retry_held": true} {
		f.accounts[0].HoldsRetries = holds
		if page := newSite(f.config()).get(t, "/").Body.String(); !strings.Contains(page, want) {
			t.Errorf("the overview has no link with %s", want)
		}
	}
}

func TestPartlyFailingAccount(t *testing.T) {
	t.Parallel()
	now := time.Now()
	f := newIncidentFake(t, now)
	f.accounts = []alarm.AccountView{
		{Channel: notifier.ChannelFCM, Name: "shop", State: alarm.AccountPartlyFailing, Since: now.Add(-11 * time.Minute), LastResponse: "401 THIRD_PARTY_AUTH_ERROR"},
	}
	s := newSite(f.config())
	s.get(t, "/").wantText(t, http.StatusOK, "fcm.shop stopped sending some of its deliveries 11 min ago: the provider refuses them", "401 THIRD_PARTY_AUTH_ERROR", "fcm.shop partly failing")
	s.get(t, "/accounts?id=fcm.shop").wantText(t, http.StatusOK, "Some of its requests are failing.", "Last response: 401 THIRD_PARTY_AUTH_ERROR")
}
