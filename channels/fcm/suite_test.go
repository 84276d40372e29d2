package fcm_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/channelstest"
	"github.com/notifier/notifier/channels/fcm"
	"github.com/notifier/notifier/channels/simulate"
)

var (
	_ channels.Kind        = fcm.Kind{}
	_ channels.Channel     = (*fcm.Sender)(nil)
	_ channels.LiveChecker = (*fcm.Sender)(nil)
)

func simulatedAccount(s *simulate.Server) fcm.Config {
	return fcm.Config{
		AccountConfig:   channels.AccountConfig{Endpoint: s.FCMURL(), TrustEndpoint: true, CAFile: s.CAFile(), AllowPrivate: true},
		CredentialsFile: s.Files().FCMCredentialsFile,
	}
}

func openSender(t *testing.T, s *simulate.Server) channels.Channel {
	t.Helper()
	sender, err := fcm.New(simulatedAccount(s))
	if err != nil {
		t.Fatal(err)
	}
	return sender
}

func testAddress(_ *simulate.Server, n int) notifier.Address {
	return notifier.Address{Value: fmt.Sprintf("fGh-%08d:APA91b_%0140d", n, n)}
}

func statusFault(code int, reason string) simulate.Fault {
	return simulate.Fault{Kind: simulate.FaultStatus, Status: code, Reason: reason}
}

func expectedResult(o notifier.Outcome, r notifier.Reason, words string) channels.Result {
	return channels.Result{Outcome: o, Reason: r, ProviderStatus: words}
}

// httpCases returns the common HTTP cases with FCM's retry delays.
func httpCases() []channelstest.Case {
	cases := channelstest.HTTPCases()
	for i := range cases {
		switch cases[i].Name {
		case "500", "503_html":
			cases[i].Want.RetryAfter = 10 * time.Second
		case "429_without":
			cases[i].Want.RetryAfter = time.Minute
		}
		// The response does not name a per-device quota, so throttling applies to the whole account.
		cases[i].Want.AccountWide = cases[i].Want.Reason == notifier.ReasonThrottled
	}
	return cases
}

func TestChannel(t *testing.T) {
	t.Parallel()
	yes := true
	later := func(r channels.Result, d time.Duration) channels.Result { r.RetryAfter = d; return r }
	trouble := channels.Result{Outcome: notifier.OutcomeUnknown, Reason: notifier.ReasonProviderError, RetryAfter: 10 * time.Second}
	cases := append(httpCases(), channelstest.HTTP2Cases()...)
	cases = append(cases,
		channelstest.Case{Name: "unregistered", Fault: simulate.Fault{Kind: simulate.FaultDeadToken}, Received: 1,
			Want: expectedResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress, "404 UNREGISTERED")},
		channelstest.Case{Name: "uninstalled_on_iphone", Fault: statusFault(400, "INVALID_ARGUMENT APNs 410 Unregistered"), Received: 1,
			Want: expectedResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress, "400 INVALID_ARGUMENT APNs 410 Unregistered")},
		channelstest.Case{Name: "other_apns_environment", Fault: statusFault(400, "INVALID_ARGUMENT message.token APNs 400 BadDeviceToken"), Received: 1,
			Want: expectedResult(notifier.OutcomeRejected, notifier.ReasonForbiddenAddress, "400 INVALID_ARGUMENT token APNs 400 BadDeviceToken")},
		channelstest.Case{Name: "apns_topic_disallowed", Fault: statusFault(400, "INVALID_ARGUMENT APNs 400 TopicDisallowed"), Received: 1,
			Want: channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials, AddressOnly: true,
				ProviderStatus: "400 INVALID_ARGUMENT APNs 400 TopicDisallowed"}},
		channelstest.Case{Name: "other_sender", Fault: statusFault(403, "SENDER_ID_MISMATCH"), Received: 1,
			Want: expectedResult(notifier.OutcomeRejected, notifier.ReasonForbiddenAddress, "403 SENDER_ID_MISMATCH")},
		channelstest.Case{Name: "may_not_send", Fault: statusFault(403, "PERMISSION_DENIED"), Received: 1,
			Want: expectedResult(notifier.OutcomeNotSent, notifier.ReasonBadCredentials, "403 PERMISSION_DENIED")},
		channelstest.Case{Name: "403_html", Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 403, HTML: true}, Received: 1,
			Want: expectedResult(notifier.OutcomeNotSent, notifier.ReasonBadCredentials, "403")},
		channelstest.Case{Name: "404_html", Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 404, HTML: true}, Received: 1,
			Want: expectedResult(notifier.OutcomeNotSent, notifier.ReasonBadCredentials, "404")},
		channelstest.Case{Name: "apns_key_refused", Fault: statusFault(401, "THIRD_PARTY_AUTH_ERROR"), Received: 1,
			Want: channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials, AddressOnly: true,
				ProviderStatus: "401 THIRD_PARTY_AUTH_ERROR"}},
		channelstest.Case{Name: "token_refused", Fault: statusFault(401, "UNAUTHENTICATED"), Received: 1,
			Want: channels.Result{Outcome: notifier.OutcomeNotSent, Again: true, ProviderStatus: "401 UNAUTHENTICATED"}},
		channelstest.Case{Name: "bad_argument", Fault: statusFault(400, "INVALID_ARGUMENT"), Received: 1,
			Want: expectedResult(notifier.OutcomeRejected, notifier.ReasonRefused, "400 INVALID_ARGUMENT")},
		channelstest.Case{Name: "quota", Fault: statusFault(429, "QUOTA_EXCEEDED"), Received: 1,
			Want: channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, ProviderStatus: "429 QUOTA_EXCEEDED",
				RetryAfter: time.Minute, AccountWide: true}},
		channelstest.Case{Name: "unavailable", Fault: statusFault(503, "UNAVAILABLE"), Want: trouble, Received: 1},
		// The message was delivered despite the error.
		channelstest.Case{Name: "unavailable_delivered", Received: 1, Want: trouble,
			Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 503, Reason: "UNAVAILABLE", Effect: &yes}},
		// The SDK would wait these two seconds and send again.
		channelstest.Case{Name: "unavailable_soon", Received: 1, Want: trouble,
			Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 503, Reason: "UNAVAILABLE", RetryAfter: "2"}},
		channelstest.Case{Name: "unavailable_for_long", Received: 1, Want: later(trouble, 300*time.Second),
			Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 503, Reason: "UNAVAILABLE", RetryAfter: "300"}},
		channelstest.Case{Name: "502_html", Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 502, HTML: true}, Want: trouble, Received: 1},
	)
	channelstest.Run(t, channelstest.Subject{
		Kind:    fcm.Kind{},
		Open:    openSender,
		Address: testAddress,
		Fields: map[string]any{"title": "Your order <42> is on its way", "body": "It arrives tomorrow & not later 🎉", "badge": 2, "sound": "default",
			"subtitle": "語", "image": "https://example.com/i.png", "url": "https://example.com/o", "data": map[string]any{"order_id": "42", "n": 7}},
		Crowd: 400,
		Cases: cases, Answers: fcm.Answers(),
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
	sender, err := fcm.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer sender.Close()
	content, err := fcm.Kind{}.Prepare(map[string]any{"title": "Hello"})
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
		{simulate.Fault{Kind: simulate.FaultStatus, Status: 403, Reason: "PERMISSION_DENIED"}, notifier.OutcomeNotSent},
		{simulate.Fault{Kind: simulate.FaultStatus, Status: 429, HTML: true}, notifier.OutcomeNotSent},
		{simulate.Fault{Kind: simulate.FaultRSTStream, Code: "REFUSED_STREAM"}, notifier.OutcomeUnknown},
		{simulate.Fault{Kind: simulate.FaultGoAway, Code: simulate.GoAwayUnprocessed}, notifier.OutcomeNotSent},
	} {
		test.fault.Channel = "fcm"
		s.SetFaults([]simulate.Fault{test.fault})
		if got := sender.Send(t.Context(), &channels.Call{Delivery: d, Guard: &channels.Guard{}}); got.Outcome != test.want {
			t.Errorf("%+v: got %+v, want %s", test.fault, got, test.want)
		}
	}
}
