package apns_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/apns"
	"github.com/notifier/notifier/channels/channelstest"
	"github.com/notifier/notifier/channels/simulate"
)

var (
	_ channels.Kind    = apns.Kind{}
	_ channels.Channel = (*apns.Sender)(nil)
)

func simulatedAccount(s *simulate.Server) apns.Config {
	f := s.Files()
	return apns.Config{
		AccountConfig: channels.AccountConfig{Endpoint: s.APNsURL(), TrustEndpoint: true, CAFile: s.CAFile(), AllowPrivate: true},
		KeyFile:       f.APNsKeyFile,
		KeyID:         f.APNsKeyID,
		TeamID:        f.APNsTeamID,
		Topic:         f.APNsTopic,
		Environment:   "production",
	}
}

func openSender(t *testing.T, s *simulate.Server) channels.Channel {
	t.Helper()
	sender, err := apns.New(simulatedAccount(s))
	if err != nil {
		t.Fatal(err)
	}
	return sender
}

func testAddress(_ *simulate.Server, n int) notifier.Address {
	return notifier.Address{Value: fmt.Sprintf("%064x", n+1)}
}

func statusFault(code int, reason string) simulate.Fault {
	return simulate.Fault{Kind: simulate.FaultStatus, Status: code, Reason: reason}
}

func wantResult(o notifier.Outcome, r notifier.Reason, words string) channels.Result {
	return channels.Result{Outcome: o, Reason: r, ProviderStatus: words}
}

func TestChannel(t *testing.T) {
	t.Parallel()
	registered := time.Now()
	cases := append(channelstest.HTTPCases(), channelstest.HTTP2Cases()...)
	for i := range cases {
		if want := &cases[i].Want; cases[i].Fault.Reason == "TooManyRequests" { // one device's rate limit
			want.AddressOnly, want.Routine = true, true
		}
	}
	cases = append(cases,
		// The authentication token was just signed, so renewing it would not help.
		channelstest.Case{Name: "expired_new_token", Fault: statusFault(403, "ExpiredProviderToken"), Received: 1,
			Want: wantResult(notifier.OutcomeNotSent, notifier.ReasonBadCredentials, "403 ExpiredProviderToken")},
		channelstest.Case{Name: "bad_key", Fault: statusFault(403, "InvalidProviderToken"), Received: 1,
			Want: wantResult(notifier.OutcomeNotSent, notifier.ReasonBadCredentials, "403 InvalidProviderToken")},
		channelstest.Case{Name: "bad_device_token", Fault: statusFault(400, "BadDeviceToken"), Received: 1,
			Want: wantResult(notifier.OutcomeRejected, notifier.ReasonForbiddenAddress, "400 BadDeviceToken")},
		channelstest.Case{Name: "unregistered", Fault: simulate.Fault{Kind: simulate.FaultDeadToken, Delay: time.Hour}, Received: 1,
			Want: wantResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress, "410 Unregistered"),
			After: func(t *testing.T, r channels.Result) {
				if age := time.Since(r.InvalidSince); age < 59*time.Minute || age > 61*time.Minute {
					t.Errorf("invalid since %v, want an hour ago", r.InvalidSince)
				}
			}},
		channelstest.Case{Name: "just_unregistered", Fault: simulate.Fault{Kind: simulate.FaultDeadToken}, Received: 1,
			Want: wantResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress, "410 Unregistered"),
			After: func(t *testing.T, r channels.Result) {
				if r.InvalidSince.Before(registered) {
					t.Errorf("invalid since %v, want a time after the registration at %v", r.InvalidSince, registered)
				}
			}},
		channelstest.Case{Name: "410_html", Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 410, HTML: true}, Received: 1,
			Want: wantResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress, "410")},
		channelstest.Case{Name: "too_large", Fault: statusFault(413, "PayloadTooLarge"), Received: 1,
			Want: wantResult(notifier.OutcomeRejected, notifier.ReasonBadContent, "413 PayloadTooLarge")},
		channelstest.Case{Name: "unknown_4xx", Fault: statusFault(400, "SomethingNew"), Received: 1,
			Want: wantResult(notifier.OutcomeRejected, notifier.ReasonRefused, "400 SomethingNew")},
		channelstest.Case{Name: "shutdown", Fault: statusFault(503, "Shutdown"), Received: 1,
			Want: wantResult(notifier.OutcomeUnknown, notifier.ReasonProviderError, "503 Shutdown")},
	)
	channelstest.Run(t, channelstest.Subject{
		Kind:    apns.Kind{},
		Open:    openSender,
		Address: testAddress,
		Fields:  map[string]any{"title": "Your order <42> is on its way", "body": "It arrives tomorrow & not later 🎉", "data": map[string]any{"order_id": "42"}},
		Crowd:   400,
		Cases:   cases,
		Answers: apns.Answers(),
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
	sender, err := apns.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer sender.Close()
	content, err := apns.Kind{}.Prepare(map[string]any{"title": "Hello"})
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
		{simulate.Fault{Kind: simulate.FaultStatus, Status: 403, Reason: "InvalidProviderToken"}, notifier.OutcomeNotSent},
		{simulate.Fault{Kind: simulate.FaultStatus, Status: 429, HTML: true}, notifier.OutcomeNotSent},
		{simulate.Fault{Kind: simulate.FaultRSTStream, Code: "REFUSED_STREAM"}, notifier.OutcomeUnknown},
		{simulate.Fault{Kind: simulate.FaultGoAway, Code: simulate.GoAwayUnprocessed}, notifier.OutcomeNotSent},
	} {
		test.fault.Channel = "apns"
		s.SetFaults([]simulate.Fault{test.fault})
		if got := sender.Send(t.Context(), &channels.Call{Delivery: d, Guard: &channels.Guard{}}); got.Outcome != test.want {
			t.Errorf("%+v: got %+v, want %s", test.fault, got, test.want)
		}
	}
}
