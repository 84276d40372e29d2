package sms_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/channelstest"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/channels/sms"
)

var (
	_ channels.Kind          = sms.Kind{}
	_ channels.Channel       = (*sms.Sender)(nil)
	_ channels.Receiver      = (*sms.Sender)(nil)
	_ channels.MessageFinder = (*sms.Sender)(nil)
	_ channels.LiveChecker   = (*sms.Sender)(nil)
)

func simulatedAccount(s *simulate.Server) sms.Config {
	f := s.Files()
	return sms.Config{
		AccountConfig: channels.AccountConfig{Endpoint: s.HTTPURL(), TrustEndpoint: true, AllowPrivate: true},
		Provider:      "twilio", AccountSID: f.TwilioAccountSID, AuthToken: f.TwilioAuthToken, From: f.TwilioFrom,
	}
}

func openSender(t *testing.T, s *simulate.Server) channels.Channel {
	return openWithConfig(t, simulatedAccount(s))
}

func openWithConfig(t *testing.T, c sms.Config) *sms.Sender {
	t.Helper()
	sender, err := sms.New(c)
	if err != nil {
		t.Fatal(err)
	}
	return sender
}

func testAddress(_ *simulate.Server, n int) notifier.Address {
	return notifier.Address{Value: fmt.Sprintf("+1555555%04d", n)}
}

func TestChannel(t *testing.T) {
	t.Parallel()
	answered := func(status int, code string, o notifier.Outcome, r notifier.Reason) channelstest.Case {
		if code == "" {
			code = fmt.Sprint(20000 + status)
		}
		return channelstest.Case{
			Name:     fmt.Sprint("status_", status, "_", code),
			Fault:    simulate.Fault{Kind: simulate.FaultStatus, Status: status, Reason: code},
			Want:     channels.Result{Outcome: o, Reason: r, ProviderStatus: fmt.Sprint(status, " ", code)},
			Received: 1,
		}
	}
	const dead, rejected, notSent = notifier.OutcomeInvalidAddress, notifier.OutcomeRejected, notifier.OutcomeNotSent
	cases := append(channelstest.HTTPCases(),
		answered(400, "21211", dead, notifier.ReasonInvalidAddress),
		answered(400, "21217", dead, notifier.ReasonInvalidAddress),
		answered(400, "21614", dead, notifier.ReasonInvalidAddress),
		answered(400, "21635", dead, notifier.ReasonInvalidAddress),
		answered(400, "21610", dead, notifier.ReasonInvalidAddress),
		answered(400, "21408", rejected, notifier.ReasonRefused),
		answered(400, "21606", notSent, notifier.ReasonBadCredentials),
		answered(400, "21612", rejected, notifier.ReasonRefused),
		answered(400, "21659", notSent, notifier.ReasonBadCredentials),
		answered(400, "21701", notSent, notifier.ReasonBadCredentials),
		answered(400, "21617", rejected, notifier.ReasonBadContent),
		answered(400, "21611", notSent, notifier.ReasonThrottled),
		answered(400, "29999", rejected, notifier.ReasonRefused),
		answered(401, "20003", notSent, notifier.ReasonBadCredentials),
		answered(403, "", notSent, notifier.ReasonBadCredentials),
		answered(404, "", notSent, notifier.ReasonBadCredentials),
		answered(408, "", notifier.OutcomeUnknown, notifier.ReasonProviderError),
		answered(429, "", notSent, notifier.ReasonThrottled),
		answered(502, "", notifier.OutcomeUnknown, notifier.ReasonProviderError),
		answered(504, "", notifier.OutcomeUnknown, notifier.ReasonProviderError),
		channelstest.Case{Name: "503_delivered", Received: 1,
			Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 503, HTML: true, Effect: new(true)},
			Want:  channels.Result{Reason: notifier.ReasonProviderError, ProviderStatus: "503"}},
		channelstest.Case{Name: "dead_later", Received: 1,
			Fault: simulate.Fault{Kind: simulate.FaultDeadToken, Reason: "30005"}, Want: channels.Result{Outcome: notifier.OutcomeSent}},
	)
	for i := range cases {
		// Twilio's limits are the account's or the sender's, not the recipient's.
		cases[i].Want.AccountWide = cases[i].Want.Reason == notifier.ReasonThrottled
		if cases[i].Want.ProviderStatus == "400 21610" {
			cases[i].Want.Cause = notifier.CauseStop
		}
	}
	channelstest.Run(t, channelstest.Subject{
		Kind:    sms.Kind{},
		Open:    openSender,
		Address: testAddress,
		Fields:  map[string]any{"text": "Votre code : 123 <b>1 & 2</b> = 3 + 4% 🎉" + strings.Repeat("é", 200)},
		Cases:   cases,
		Answers: sms.Answers(),
	})
}

// Without trust_endpoint, a rejection that a proxy can generate after forwarding
// the request is an unknown outcome.
func TestChannel_UntrustedEndpoint(t *testing.T) {
	t.Parallel()
	s, err := simulate.Start(simulate.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	cfg := simulatedAccount(s)
	cfg.TrustEndpoint = false
	sender, err := sms.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer sender.Close()
	content, err := sms.Kind{}.Prepare(map[string]any{"text": "Hello"})
	if err != nil {
		t.Fatal(err)
	}
	d := &notifier.Delivery{Address: testAddress(s, 1), Content: content, EffectKey: notifier.Child("key"), ExpiresAt: time.Now().Add(time.Hour)}
	for _, test := range []struct {
		fault simulate.Fault
		want  notifier.Outcome
	}{
		{simulate.Fault{Kind: simulate.FaultStatus, Status: 403, HTML: true}, notifier.OutcomeUnknown},
		{simulate.Fault{Kind: simulate.FaultStatus, Status: 404, HTML: true}, notifier.OutcomeUnknown},
		{simulate.Fault{Kind: simulate.FaultStatus, Status: 403, Reason: "20003"}, notifier.OutcomeNotSent},
		{simulate.Fault{Kind: simulate.FaultStatus, Status: 429, HTML: true}, notifier.OutcomeNotSent},
	} {
		test.fault.Channel = "sms"
		s.SetFaults([]simulate.Fault{test.fault})
		if got := sender.Send(t.Context(), &channels.Call{Delivery: d, Guard: &channels.Guard{}}); got.Outcome != test.want {
			t.Errorf("%+v: got %+v, want %s", test.fault, got, test.want)
		}
	}
}
