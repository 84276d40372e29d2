package dashboard_test

import (
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
)

func TestNextStep_TemporarySMTPError(t *testing.T) {
	t.Parallel()
	for want, fault := range map[string]simulate.Fault{
		"Pending: the provider is unavailable":            {Stage: simulate.StageMail, Status: 421, Reason: "4.3.2 Service not available"},
		"Pending: the provider has deferred this address": {Stage: simulate.StageRcpt, Status: 451, Reason: "4.7.1 Greylisted"},
	} {
		s := startShop(t)
		fault.Channel = "email"
		fault.Kind = simulate.FaultReply
		s.providers.SetFaults([]simulate.Fault{fault})
		n := s.enqueue(apiKey, "statement", "ann")
		page := s.signInWith(t, supportKey).awaitText(t, "/notifications/"+n.ID.String(), want)
		wantNoText(t, page, "rate limiting", "max_per_second")
	}
}

func TestNextStep_SentOrExpired(t *testing.T) {
	t.Parallel()
	const requestNew = "have the recipient request a new one"
	for _, tc := range []struct {
		typ     string
		channel notifier.Channel
		state   notifier.State
		reason  notifier.Reason
		want    string
	}{
		{"login_code", notifier.ChannelEmail, notifier.StateSent, "", "have them check the spam folder, or have them request a new code or link"},
		{"payment_event", notifier.ChannelWebhook, notifier.StateSent, "", "give them the webhook-id"},
		{"login_code", notifier.ChannelEmail, notifier.StateExpired, notifier.ReasonTooLate, requestNew},
		{"login_code", notifier.ChannelEmail, notifier.StateRejected, notifier.ReasonRefused, requestNew},
		{"receipt", notifier.ChannelEmail, notifier.StateExpired, notifier.ReasonTooLate, "then redrive if the message is still wanted"},
		{"receipt", notifier.ChannelEmail, notifier.StateCancelled, notifier.ReasonCaller, "your application must send a new notification"},
		{"receipt", notifier.ChannelEmail, notifier.StateSending, "", "check again in a few minutes"},
	} {
		f := newFake(t)
		n := f.addNotification(notifier.Notification{Type: tc.typ, Recipient: "u_1", AcceptedAt: time.Now().Add(-48 * time.Hour)},
			notifier.DeliveryState{Channel: tc.channel, State: tc.state, Reason: tc.reason})
		page := newSite(f.config()).get(t, "/notifications/"+n.ID.String())
		page.wantText(t, http.StatusOK, tc.want)
		if tc.typ == "login_code" {
			wantNoText(t, page, "then redrive")
		}
	}
}

func TestNextStep_AfterBounce(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	path := "/notifications/" + s.bounce("receipt", "k", "u_1", emailTo("ann@example.com")).ID.String()
	site := s.signIn(t)
	wantNoText(t, site.get(t, site.awaitText(t, "/attention", "Review").link("Review")), "pause this type")

	suppression := site.get(t, path).link("View the suppression")
	page := site.submitForm(t, suppression, findFormName(t, site.get(t, suppression), "remove"), nil)
	page.wantText(t, http.StatusOK, "No suppression blocks this address.", "check that the address works again, then redrive")
	wantNoText(t, page, "remove the address")
	if got := mainActions(page); !slices.Equal(got, []string{"Redrive…"}) {
		t.Errorf("got the main actions %q, want a redrive", got)
	}
}

func TestNextStep_AfterGroupWasResolved(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	s.loseReplies("lost")
	site := s.signIn(t)
	group := site.awaitText(t, "/attention", "Review").link("Review")
	path := site.get(t, group).link("news")
	site.submitForm(t, group, "", url.Values{"act": {"not_sent"}, "why": {"not in their log"}, "force": {"yes"}})
	site.get(t, path).wantText(t, http.StatusOK, "This delivery was resolved as not sent; redrive it if the message is still wanted.")

	f := newFake(t)
	n := f.addNotification(notifier.Notification{Type: "receipt", Recipient: "u_1", AcceptedAt: time.Now()},
		notifier.DeliveryState{Channel: notifier.ChannelEmail, State: notifier.StateDead, Reason: notifier.ReasonAttemptsUsed,
			Acts: []notifier.ActView{{Act: notifier.ActNotSent}}})
	newSite(f.config()).get(t, "/notifications/"+n.ID.String()).wantText(t, http.StatusOK, "resolved as not sent; fix the cause of the failed attempts, then redrive.")
}

func TestGroup_SuggestsPauseForSeveralLosses(t *testing.T) {
	t.Parallel()
	s := newSite(newIncidentFake(t, time.Now()).config())
	s.get(t, s.get(t, "/attention").link("weekly_digest")).wantText(t, http.StatusOK, "pause this type")
}
