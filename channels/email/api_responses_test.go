package email_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// sendForResponse returns the result of an email that gets the given response, without ProviderStatus.
func sendForResponse(t *testing.T, provider string, trustEndpoint bool, status int, body string) channels.Result {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	defer server.Close()
	cfg := apiAccount(provider, server.URL, "the-api-key")
	cfg.TrustEndpoint = trustEndpoint
	sender := openSender(t, cfg)
	defer sender.Close()
	res := sendAttempt(t, sender, smallDelivery(t), time.Minute, nil)
	if res.ProviderStatus == "" {
		t.Errorf("%s, %d %s: the result has no status", provider, status, body)
	}
	res.ProviderStatus = ""
	return res
}

var deferredResult = channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, AddressOnly: true, Unlisted: true}

// An unlisted response is retried only if it proves that the provider did not accept the email.
func TestAPI_UnlistedResponses(t *testing.T) {
	t.Parallel()
	for provider, ownError := range map[string]string{
		"ses": `{"__type":"NewException"}`, "sendgrid": `{"errors":[{"message":"new"}]}`, "mailgun": `{"message":"new"}`,
		"postmark": `{"ErrorCode":9999}`, "resend": `{"name":"new_error"}`,
	} {
		for _, tc := range []struct {
			trusted bool
			status  int
			body    string
			want    channels.Result
		}{
			{true, 418, ownError, deferredResult}, {false, 418, ownError, unknownResult},
			{true, 418, "<html>", unknownResult}, {true, 418, `{"error":"new"}`, unknownResult}, {true, 418, ownError[:len(ownError)-1], unknownResult},
			{true, 408, ownError, unknownResult}, {true, 409, ownError, unknownResult}, {true, 499, ownError, unknownResult},
			{true, 200, ownError, unknownResult}, {true, 300, ownError, unknownResult}, {true, 500, ownError, unknownResult},
		} {
			if got := sendForResponse(t, provider, tc.trusted, tc.status, tc.body); got != tc.want {
				t.Errorf("%s, %+v: got %+v", provider, tc, got)
			}
		}
	}
}

func TestAPI_ResponseBodies(t *testing.T) {
	t.Parallel()
	tenMinutes := throttledResult
	tenMinutes.RetryAfter = 10 * time.Minute
	for _, tc := range []struct {
		provider string
		status   int
		body     string
		want     channels.Result
	}{
		{"mailgun", 420, `{"message":"recipient limit exceeded, try again after Fri, 01 Jan 2100 00:00:00 UTC"}`, tenMinutes},
		{"mailgun", 420, `{"message":"recipient limit exceeded, try again after Sat, 01 Jan 2000 00:00:00 UTC"}`, throttledResult},
		{"postmark", 403, "<html>403 Forbidden</html>", accountResult},
		{"postmark", 422, `{"ErrorCode":300,"Message":"Invalid 'From' address: 'shop'."}`, accountResult},
		{"postmark", 422, `{"ErrorCode":300,"Message":"Invalid 'To' address: 'from'."}`, refusedResult},
		{"ses", 400, `{"__type":"MessageRejected","message":"Rejected for paused@example.com"}`, refusedResult},
		// These requests may have ended after the provider accepted the email.
		{"ses", 400, `{"__type":"RequestAbortedException"}`, unknownResult},
		{"ses", 400, `{"__type":"RequestTimeout"}`, unknownResult},
		{"ses", 400, `{"__type":"InternalFailure"}`, unknownResult},
		{"postmark", 422, `{"ErrorCode":9999,"Message":"The operation timed out."}`, unknownResult},
		{"resend", 424, `{"name":"internal_server_error"}`, unknownResult},
		{"mailgun", 424, `{"message":"context deadline exceeded"}`, unknownResult},
		{"sendgrid", 424, `{"errors":[{"message":"The request was canceled"}]}`, unknownResult},
		{"ses", 400, `{"__type":"NewException","message":"Not for abort@example.com"}`, deferredResult},
	} {
		if got := sendForResponse(t, tc.provider, true, tc.status, tc.body); got != tc.want {
			t.Errorf("%+v: got %+v", tc, got)
		}
	}
}

// An email waits for a setting that the account's owner can correct.
func TestAPI_MisconfiguredAccount(t *testing.T) {
	t.Parallel()
	accountWaits := channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials}
	emailWaits := accountWaits
	emailWaits.AddressOnly = true
	for _, tc := range []struct {
		provider string
		status   int
		body     string
		want     channels.Result
	}{
		{"resend", 400, `{"statusCode":400,"message":"The associated domain with your API key is not verified."}`, accountWaits},
		{"resend", 403, `{"statusCode":403,"message":"The response is not verified."}`, unknownResult}, // an API gateway
		{"ses", 400, `{"__type":"BadRequestException","message":"Configuration set <events> does not exist."}`, emailWaits},
		{"ses", 404, `{"__type":"NotFoundException","message":"Configuration set <events> does not exist."}`, emailWaits},
	} {
		if got := sendForResponse(t, tc.provider, false, tc.status, tc.body); got != tc.want {
			t.Errorf("%s, %s: got %+v, want %+v", tc.provider, tc.body, got, tc.want)
		}
	}
}
