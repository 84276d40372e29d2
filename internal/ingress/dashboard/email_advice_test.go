package dashboard_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/admin"
)

func startResetProject(t *testing.T) *shop {
	t.Helper()
	return startProject(t, map[string]string{
		"policies/reset.yaml": "order: send_first\nsign_in: true\nexpires_after: 30m\nchannels: [email]\n" +
			"data: {token: {filled: true, secret: true, example: swordfish}}\n",
		"templates/reset/email.yaml": "subject: Reset your password\ntext: If you asked for it, enter {{.token}}\n",
	})
}

func TestNotification_ResponseToAReset(t *testing.T) {
	t.Parallel()
	s := startResetProject(t)
	s.providers.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultReply, Stage: simulate.StageDot,
		Status: 554, Reason: "5.7.1 We think your message is spam if you write swordfish"}})
	n := s.enqueue(apiKey, "reset", "ann")
	page := s.signIn(t).awaitText(t, "/notifications/"+n.ID.String(), "We think your message is spam if you write …")
	wantNoText(t, page, "swordfish")
}

func TestNextStep_BouncedReset(t *testing.T) {
	t.Parallel()
	s := startResetProject(t)
	page := s.signIn(t).get(t, "/notifications/"+s.bounce("reset", "k", "u_1", emailTo("ann@example.com")).ID.String())
	page.wantText(t, http.StatusOK, "check the address with the recipient", "request a new code or link")
	wantNoText(t, page, "remove the address")
}

func TestNextStep_FullMailbox(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	s.providers.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultReply, Stage: simulate.StageRcpt, Status: 552, Reason: "5.2.2 Mailbox full"}})
	n := s.enqueue(apiKey, "news", "ann")
	page := s.signIn(t).awaitText(t, "/notifications/"+n.ID.String(), "have the recipient free up space; then redrive")
	wantNoText(t, page, "check the account and template")
}

func TestNextStep_ByLastResponse(t *testing.T) {
	t.Parallel()
	const usual = "check for pauses, outages and low account limits"
	for _, tc := range []struct{ typ, response, want, unwanted string }{
		{"login_code", "451 4.7.1 Greylisted", "as in greylisting", usual},
		{"login_code", "451 4.7.1 Greylisted", "have the recipient request a new one", "then redrive"},
		{"receipt", "451 4.7.1 Greylisted", "then redrive if the message is still wanted", usual},
		{"receipt", "452 4.2.2", "free up space; then redrive", usual},
		{"receipt", "421 4.3.2 Service not available", usual, "greylisting"},
		{"receipt", "452 4.3.1 Insufficient system storage", usual, "free up space"},
	} {
		f := newFake(t)
		at := time.Now().Add(-48 * time.Hour)
		n := f.addNotification(notifier.Notification{Type: tc.typ, Recipient: "u_1", AcceptedAt: at}, notifier.DeliveryState{
			Channel: "email", State: "expired", Reason: "too_late",
			Attempts: []notifier.AttemptView{{FinishedAt: &at, Outcome: "not_sent", Reason: "throttled", ProviderStatus: tc.response}},
		})
		page := newSite(f.config()).get(t, "/notifications/"+n.ID.String())
		page.wantText(t, http.StatusOK, tc.want)
		wantNoText(t, page, tc.unwanted)
	}
}

func TestEmailAccount_GetsNoAdviceAboutPush(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.accounts = []alarm.AccountView{{Channel: "email", Name: "main", State: alarm.AccountRejecting}}
	n := f.addNotification(notifier.Notification{Type: "receipt", Recipient: "u_1", AcceptedAt: time.Now()},
		notifier.DeliveryState{Channel: "email", State: "rejected", Reason: "forbidden_address"})
	for path, want := range map[string]string{"/accounts?id=email.main": "such as its sender", "/notifications/" + n.ID.String(): "which recipients"} {
		page := newSite(f.config()).get(t, path)
		page.wantText(t, http.StatusOK, want)
		wantNoText(t, page, "push", "topic")
	}
}

func TestNotification_BounceHeadline(t *testing.T) {
	t.Parallel()
	ended := time.Now().Add(-time.Minute)
	restore := []notifier.Pause{{Cause: notifier.PauseRewound, Since: ended.Add(-time.Minute)}}
	resend := []notifier.ResendView{{ResentAs: notifier.DeliveryID{Ordinal: 1}}}
	for name, tc := range map[string]struct {
		rewinds     []notifier.Pause
		effects     int
		resends     []notifier.ResendView
		headline    string
		mainActions []string
	}{
		"one attempt":                  {nil, 1, nil, "Not sent:", []string{"View the suppression"}},
		"two attempts":                 {nil, 2, nil, "The message may have arrived once", []string{"View the suppression"}},
		"one attempt after a restore":  {restore, 1, nil, "May have been sent before a restore", []string{"View the suppression"}},
		"two attempts after a restore": {restore, 2, nil, "May have been sent before a restore", []string{"View the suppression"}},
		"resent after a restore":       {restore, 1, resend, "Resent after it failed", nil},
	} {
		f := newFake(t)
		n := f.addNotification(notifier.Notification{Type: "receipt", Recipient: "u_1", AcceptedAt: ended.Add(-time.Hour)}, notifier.DeliveryState{
			Channel: "email", State: "rejected", Reason: "invalid_address", EndedAt: ended, PossibleEffects: tc.effects, Resends: tc.resends,
			Receipts: []notifier.ReceiptView{{State: "rejected", Reason: "invalid_address"}},
		})
		cfg := f.config()
		cfg.Inspector = fixedDetails{Inspector: cfg.Inspector, details: admin.Details{Rewinds: tc.rewinds, BlockedBy: "sup_1"}}
		page := newSite(cfg).get(t, "/notifications/"+n.ID.String())
		if got := page.text("h1"); !strings.HasPrefix(got, tc.headline) || !slices.Equal(mainActions(page), tc.mainActions) {
			t.Errorf("%s: got %q with %q, want %q with %q", name, got, mainActions(page), tc.headline, tc.mainActions)
		}
	}
}
