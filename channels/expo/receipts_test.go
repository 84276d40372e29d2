package expo_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
)

func TestPollReceipts(t *testing.T) {
	t.Parallel()
	s := startSimulator(t)
	sender := openSender(t, simulatedAccount(s))
	for result, reason := range map[string]notifier.Reason{
		"ok":                  notifier.ReasonNone,
		"none":                notifier.ReasonNone,
		"DeviceNotRegistered": notifier.ReasonInvalidAddress,
		"InvalidCredentials":  notifier.ReasonBadCredentials,
		"MessageRateExceeded": notifier.ReasonThrottled,
		"MessageTooBig":       notifier.ReasonBadContent,
		"MismatchSenderId":    notifier.ReasonForbiddenAddress,
		"ExpoError":           notifier.ReasonRefused,
		"NotYetInvented":      notifier.ReasonRefused,
	} {
		s.SetFaults([]simulate.Fault{{Channel: "expo", Kind: simulate.FaultReceipt, Reason: result}})
		ticket := sendHello(t, sender, token(1)).ProviderID
		want := []notifier.Receipt{{ProviderID: ticket, State: notifier.StateRejected, Reason: reason, ProviderStatus: result}}
		switch result {
		case "ok":
			want[0].State = notifier.StateSent
		case "none":
			want = want[:0]
		}
		got, err := sender.PollReceipts(t.Context(), []string{ticket})
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", result, err, diff)
		}
	}
}

// Apple's and Google's codes explain a failure, but never change its reason.
func TestPollReceipts_PlatformCodes(t *testing.T) {
	t.Parallel()
	for details, status := range map[string]string{
		`"apns": {"reason": "BadDeviceToken", "statusCode": 400}`:     "DeveloperError APNs 400 BadDeviceToken",
		`"fcm": {"error": "Unavailable", "httpStatus": 503}`:          "DeveloperError FCM 503 Unavailable",
		`"fcm": {"error": "NotRegistered"}`:                           "DeveloperError FCM NotRegistered",
		`"fcm": {"error": "ExponentPushToken[a]", "httpStatus": 400}`: "DeveloperError FCM 400",
		`"apns": {"reason": "no such token 740f4707"}`:                "DeveloperError",
		`"apns": "gone", "fcm": {"error": {}, "httpStatus": "400"}`:   "DeveloperError",
	} {
		sender := openSenderTo(t, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"data": {"t": {"details": {%s, "error": "DeveloperError"}, "status": "error", "message": "Failed."}}}`, details)
		})
		want := []notifier.Receipt{{ProviderID: "t", State: notifier.StateRejected, Reason: notifier.ReasonRefused, ProviderStatus: status}}
		got, err := sender.PollReceipts(t.Context(), []string{"t"})
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", details, err, diff)
		}
	}
}

// A full batch of errors exceeds the limit on a response's size.
func TestPollReceipts_LargeResponse(t *testing.T) {
	t.Parallel()
	s := startSimulator(t)
	sender := openSender(t, simulatedAccount(s))
	s.SetFaults([]simulate.Fault{{Channel: "expo", Kind: simulate.FaultReceipt, Reason: "DeviceNotRegistered"}})
	tickets := make([]string, 300)
	for i := range tickets {
		tickets[i] = sendHello(t, sender, "ExponentPushToken["+strings.Repeat("x", 200)+"]").ProviderID
	}
	if got, err := sender.PollReceipts(t.Context(), tickets); err != nil || len(got) != len(tickets) {
		t.Errorf("got %d receipts, %v; want %d", len(got), err, len(tickets))
	}
}

// A failed poll must not look like one whose receipts are not ready.
func TestCheck(t *testing.T) {
	t.Parallel()
	s := startSimulator(t)
	sender := openSender(t, simulatedAccount(s))
	for _, f := range []simulate.Fault{
		{Kind: simulate.FaultStatus, Status: 401, Reason: "AUTHENTICATION_ERROR"},
		{Kind: simulate.FaultStatus, Status: 200, HTML: true},
		{Kind: simulate.FaultStatus, Status: 503},
		{Kind: simulate.FaultTruncate},
		{Kind: simulate.FaultDropReply},
	} {
		f.Channel = "expo_receipts"
		s.SetFaults([]simulate.Fault{f})
		if err := sender.Check(t.Context()); err == nil || !strings.Contains(err.Error(), f.Reason) {
			t.Errorf("%+v: got %v, want an error", f, err)
		}
	}
	s.SetFaults(nil)
	if err := sender.Check(t.Context()); err != nil || len(s.Effects()) > 0 {
		t.Errorf("got %v after %d pushes, want neither", err, len(s.Effects()))
	}
}
