package apns

import (
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/apnsreply"
)

func TestClassify_EveryRow(t *testing.T) {
	t.Parallel()
	now := time.Now()
	rules := apnsreply.Rules()
	for i, row := range rules {
		body := []byte("<html>")
		words := fmt.Sprint(row.Status)
		if row.Name != "" {
			body = fmt.Appendf(nil, `{"reason":%q}`, row.Name)
			words += " " + row.Name
		}
		got, expired := classifyResponse(&channels.Answer{Status: row.Status, Header: http.Header{"Retry-After": {"3"}}, Body: body}, now)
		want := channels.Result{Outcome: row.Outcome, Reason: row.Reason, ProviderStatus: words, RetryAfter: 3 * time.Second,
			AccountWide: row.Name == "TooManyProviderTokenUpdates", AddressOnly: row.Name == "TooManyRequests", Routine: row.Name == "TooManyRequests"}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", words, diff)
		}
		if expired != (row.Name == apnsreply.ExpiredProviderToken) {
			t.Errorf("%s: expired %v", words, expired)
		}
		for _, earlier := range rules[:i] {
			if earlier.Status == row.Status && (earlier.Name == row.Name || earlier.Name == "") {
				t.Errorf("%s: an earlier row hides this one", words)
			}
		}
	}
}

func TestClassify_StatusFirst(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		status  int
		body    string
		outcome notifier.Outcome
		reason  notifier.Reason
	}{
		{200, "not JSON", notifier.OutcomeSent, notifier.ReasonNone},
		{201, "", notifier.OutcomeSent, notifier.ReasonNone},
		{307, "", notifier.OutcomeRejected, notifier.ReasonRefused},
		{400, `{"reason":`, notifier.OutcomeRejected, notifier.ReasonRefused},
		{400, `{"reason":"Unregistered"}`, notifier.OutcomeRejected, notifier.ReasonRefused},
		{400, `{"reason":7}`, notifier.OutcomeRejected, notifier.ReasonRefused},
		{403, "<html>", notifier.OutcomeNotSent, notifier.ReasonBadCredentials},
		{403, `{"reason":"TeamSuspended"}`, notifier.OutcomeNotSent, notifier.ReasonBadCredentials},
		{408, "<html>", notifier.OutcomeUnknown, notifier.ReasonProviderError},
		{410, "<html>", notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress},
		{429, "<html>", notifier.OutcomeNotSent, notifier.ReasonThrottled},
		{500, `{"reason":"BadDeviceToken"}`, notifier.OutcomeUnknown, notifier.ReasonProviderError},
		{502, "<html>", notifier.OutcomeUnknown, notifier.ReasonProviderError},
		{503, "", notifier.OutcomeUnknown, notifier.ReasonProviderError},
		{599, "", notifier.OutcomeUnknown, notifier.ReasonProviderError},
	} {
		got, _ := classifyResponse(&channels.Answer{Status: test.status, Body: []byte(test.body), Err: io.ErrUnexpectedEOF}, time.Now())
		if got.Outcome != test.outcome || got.Reason != test.reason {
			t.Errorf("%d %s: got %v, %s, want %v, %s", test.status, test.body, got.Outcome, got.Reason, test.outcome, test.reason)
		}
		if want := test.reason == notifier.ReasonRefused && test.status != 400; got.NotFinal != want {
			t.Errorf("%d %s: got not final %v, want %v", test.status, test.body, got.NotFinal, want)
		}
	}
	got, _ := classifyResponse(&channels.Answer{Status: 410, Body: []byte(`{"reason":"Unregistered","timestamp":1764553976123}`)}, time.Now())
	if want := time.UnixMilli(1764553976123); !got.InvalidSince.Equal(want) {
		t.Errorf("invalid since %v, want %v", got.InvalidSince, want)
	}
}

// Account and proxy errors never fail a push.
func TestClassify_AccountErrors(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		status int
		body   string
	}{
		{400, `{"reason":"TopicDisallowed"}`},
		{403, `{"reason":"BadEnvironmentKeyIdInToken"}`},
		{403, `{"reason":"TeamSuspended"}`}, // a reason that has no rule
		{401, "<html>"}, {402, "<html>"}, {404, "<html>"}, {407, "<html>"},
	} {
		got, _ := classifyResponse(&channels.Answer{Status: test.status, Body: []byte(test.body)}, time.Now())
		if got.Outcome != notifier.OutcomeNotSent || got.Reason != notifier.ReasonBadCredentials || got.AddressOnly {
			t.Errorf("%d %s: got %+v, want it to wait for the account", test.status, test.body, got)
		}
	}
}
