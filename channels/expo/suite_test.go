package expo_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/channelstest"
	"github.com/notifier/notifier/channels/expo"
	"github.com/notifier/notifier/channels/simulate"
)

var (
	_ channels.Kind        = expo.Kind{}
	_ channels.Channel     = (*expo.Sender)(nil)
	_ channels.LiveChecker = (*expo.Sender)(nil)
)

const accessToken = "the-access-token"

func simulatedAccount(s *simulate.Server) expo.Config {
	return expo.Config{
		AccountConfig: channels.AccountConfig{Endpoint: s.FCMURL(), TrustEndpoint: true, CAFile: s.CAFile(), AllowPrivate: true},
		AccessToken:   accessToken,
	}
}

func openSender(t *testing.T, cfg expo.Config) *expo.Sender {
	t.Helper()
	sender, err := expo.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = sender.Close() })
	return sender
}

func startSimulator(t *testing.T) *simulate.Server {
	t.Helper()
	s, err := simulate.Start(simulate.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func token(n int) string { return fmt.Sprintf("ExponentPushToken[%022d]", n) }

func sendHello(t *testing.T, sender *expo.Sender, to string) channels.Result {
	t.Helper()
	content, err := expo.Kind{}.Prepare(map[string]any{"title": "Hello"})
	if err != nil {
		t.Fatal(err)
	}
	d := &notifier.Delivery{Address: notifier.Address{Value: to}, Content: content, EffectKey: notifier.Child(to), ExpiresAt: time.Now().Add(time.Hour)}
	return sender.Send(t.Context(), &channels.Call{Delivery: d, Guard: new(channels.Guard)})
}

var unknown = channels.Result{Outcome: notifier.OutcomeUnknown, Reason: notifier.ReasonProviderError}

func httpCases() []channelstest.Case {
	cases := channelstest.HTTPCases()
	for i := range cases {
		want := &cases[i].Want
		if cases[i].Name == "truncated" { // the ticket is lost
			*want = unknown
		}
		if cases[i].Name == "308" { // the simulator responds in Expo's format
			want.NotFinal = false
		}
		if want.Reason == notifier.ReasonThrottled {
			want.AccountWide = true
			want.RetryAfter = max(want.RetryAfter, time.Second)
		}
	}
	return cases
}

func answers() []channelstest.Case {
	rejected := func(r notifier.Reason) channels.Result {
		return channels.Result{Outcome: notifier.OutcomeRejected, Reason: r}
	}
	accountError := channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials}
	addressError := channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials, AddressOnly: true}
	cases := []channelstest.Case{
		channelstest.Answer(200, "DeviceNotRegistered", channels.Result{Outcome: notifier.OutcomeInvalidAddress, Reason: notifier.ReasonInvalidAddress}),
		channelstest.Answer(200, "MessageTooBig", rejected(notifier.ReasonBadContent)),
		channelstest.Answer(200, "MismatchSenderId", rejected(notifier.ReasonForbiddenAddress)),
		channelstest.Answer(200, "DeveloperError", rejected(notifier.ReasonRefused)),
		channelstest.Answer(200, "InvalidCredentials", addressError),
		channelstest.Answer(200, "MessageRateExceeded",
			channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, AddressOnly: true, Routine: true}),
		channelstest.Answer(200, "ExpoError", unknown),
		channelstest.Answer(200, "ProviderError", unknown),
		channelstest.Answer(200, "NotYetInvented", unknown),
		channelstest.Answer(400, "VALIDATION_ERROR", rejected(notifier.ReasonRefused)),
		channelstest.Answer(401, "AUTHENTICATION_ERROR", accountError),
		channelstest.Answer(402, "", accountError),
		channelstest.Answer(403, "UNAUTHORIZED", addressError),
		channelstest.Answer(404, "", accountError),
		channelstest.Answer(407, "", accountError),
		channelstest.Answer(429, "TOO_MANY_REQUESTS",
			channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, AccountWide: true, RetryAfter: time.Second}),
		channelstest.Answer(500, "DeviceNotRegistered", unknown),
		channelstest.Answer(504, "", unknown),
	}
	for i := range cases {
		cases[i].Want.ProviderStatus = cases[i].Name
	}
	return cases
}

func TestChannel(t *testing.T) {
	t.Parallel()
	channelstest.Run(t, channelstest.Subject{
		Kind:    expo.Kind{},
		Open:    func(t *testing.T, s *simulate.Server) channels.Channel { return openSender(t, simulatedAccount(s)) },
		Address: func(_ *simulate.Server, n int) notifier.Address { return notifier.Address{Value: token(n)} },
		Fields: map[string]any{"title": "Your order <42> is on its way", "body": "It arrives tomorrow & not later 🎉", "badge": 2, "sound": "default",
			"subtitle": "語", "image": "https://example.com/i.png", "url": "/orders/42", "data": map[string]any{"order_id": "42", "n": 7},
			"apns": map[string]any{"thread-id": "orders", "relevance-score": 0.5}, "android": map[string]any{"channel_id": "orders"}},
		Cases:   append(httpCases(), channelstest.HTTP2Cases()...),
		Answers: answers(),
	})
}

func TestSend_MalformedToken(t *testing.T) {
	t.Parallel()
	channelstest.NoAddress(t, expo.Kind{}, new(expo.Sender), strings.Repeat("ab", 32))
}

// Without trust_endpoint, a rejection that a proxy can generate after forwarding the request is an unknown outcome.
func TestSend_UntrustedEndpoint(t *testing.T) {
	t.Parallel()
	s := startSimulator(t)
	cfg := simulatedAccount(s)
	cfg.TrustEndpoint = false
	sender := openSender(t, cfg)
	for html, want := range map[bool]notifier.Outcome{true: notifier.OutcomeUnknown, false: notifier.OutcomeNotSent} {
		s.SetFaults([]simulate.Fault{{Kind: simulate.FaultStatus, Status: 403, Reason: "UNAUTHORIZED", HTML: html}})
		if got := sendHello(t, sender, token(1)); got.Outcome != want {
			t.Errorf("HTML %t: got %+v, want %s", html, got, want)
		}
	}
}

func TestSend_StatusOmitsTheToken(t *testing.T) {
	t.Parallel()
	s := startSimulator(t)
	const id = "quickbrownfoxjumpsover"
	to := "ExponentPushToken[" + id + "]"
	s.SetFaults([]simulate.Fault{{Address: to, Kind: simulate.FaultStatus, Status: 200, Reason: "ExpoError"}})
	got := sendHello(t, openSender(t, simulatedAccount(s)), to).ProviderStatus
	if !strings.HasPrefix(got, "200 ExpoError: Simulated failure") || strings.Contains(got, id) {
		t.Errorf("got %q, want the explanation without the token", got)
	}
}
