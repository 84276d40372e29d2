package email_test

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/channels/simulate"
)

// verifyResult returns "error: " and the error, or "ok: " and the notes.
func verifyResult(t *testing.T, sender *email.Sender) string {
	notes, err := sender.Verify(t.Context())
	if err != nil {
		return "error: " + err.Error()
	}
	return "ok: " + strings.Join(notes, "; ")
}

func TestVerify_Simulator(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	for _, provider := range providers {
		if got := verifyResult(t, openAPI(t, provider, s)); !strings.HasPrefix(got, "ok") {
			t.Errorf("%s: got %s", provider, got)
		}
		cfg := apiAccount(provider, s.HTTPURL(), "wrong")
		if cfg.AWS != nil {
			cfg.AWS.AccessKeyID = "wrong"
		}
		if got := verifyResult(t, openSender(t, cfg)); !strings.HasPrefix(got, "error: bad_credentials") {
			t.Errorf("%s with a wrong key: got %s", provider, got)
		}
	}
	for _, tc := range []struct {
		stage  string
		status int
		reason string
		want   string
	}{
		{simulate.StageData, 554, "", "ok: the From header"},
		{simulate.StageMail, 550, "5.7.1 No", "error: bad_credentials: 550"},
		{simulate.StageRcpt, 553, "5.7.1 Sender address rejected: not owned by user", "error: bad_credentials: 553"},
		{simulate.StageRcpt, 550, "5.1.1 User unknown", "ok: the sender, because"},
		{simulate.StageRcpt, 451, "4.7.1 Greylisted", "ok: the sender, because"},
	} {
		s.SetFaults([]simulate.Fault{{Kind: simulate.FaultReply, Stage: tc.stage, Status: tc.status, Reason: tc.reason}})
		if got := verifyResult(t, openSender(t, simulatedAccount(s))); !strings.HasPrefix(got, tc.want) {
			t.Errorf("%+v: got %s", tc, got)
		}
	}
	if log := s.Effects(); len(log) != 0 {
		t.Errorf("the checks sent %+v", log)
	}
}

func TestVerify_Senders(t *testing.T) {
	t.Parallel()
	type responses map[string]string // by path; "" is the default
	const (
		account  = "/v2/email/account"
		enabled  = `200 {"SendingEnabled":true,"ProductionAccessEnabled":true}`
		verified = `200 {"VerifiedForSendingStatus":true}`
		missing  = `404 {"__type":"NotFoundException"}`
		domain   = "/v4/domains/mg.shop.example"
	)
	for _, tc := range []struct {
		provider  string
		responses responses
		result    string
		contains  string
	}{
		{"ses", responses{"": `403 {"__type":"AccessDeniedException"}`}, "ok", "lack ses:GetEmailIdentity"},
		{"ses", responses{account: enabled, "/v2/email/identities/no-reply%40shop.example": verified}, "ok", "permission"},
		{"ses", responses{account: `200 {"SendingEnabled":true}`, "/v2/email/identities/shop.example": verified, "": missing}, "ok", "sandbox"},
		{"ses", responses{account: enabled, "/v2/email/identities/shop.example": "200 {}", "": missing}, "error", "verified SES identity"},
		{"ses", responses{account: `200 {"SendingEnabled":false}`}, "error", "disabled"},
		{"ses", responses{"": `429 {"__type":"TooManyRequestsException"}`}, "ok", "the credentials, the account's status and the sender, because SES throttled"},
		{"ses", responses{account: enabled, "": `429 {"__type":"TooManyRequestsException"}`}, "ok", "; the sender, because SES throttled"},
		{"ses", responses{account: enabled, "": `500 {"__type":"InternalFailure"}`}, "error", "provider_error"},
		{"sendgrid", responses{"": `403 {"errors":[{"message":"Not a verified Sender Identity"}]}`}, "error", "Sender Identity"},
		{"mailgun", responses{domain: `200 {"domain":{"state":"unverified"}}`}, "error", "unverified"},
		{"mailgun", responses{domain: `404 {"message":"Domain not found"}`}, "error", "Domain not found"},
		{"mailgun", responses{domain: "401 Forbidden", "": `400 {"message":"to parameter is missing"}`}, "ok", "cannot read"},
		{"mailgun", responses{"": "200 Mailgun Magnificent API"}, "error", "endpoint"},
		{"postmark", responses{"": `200 {"DeliveryType":"Sandbox"}`}, "ok", "discards"},
		{"resend", responses{"": `200 {"data":[{"name":"shop.example","status":"verified"}]}`}, "ok", ""},
		{"resend", responses{"": `200 {"data":[{"name":"shop.example","status":"pending"}]}`}, "error", "pending"},
		{"resend", responses{"": `200 {"data":[{"name":"other.example","status":"verified"}]}`}, "error", "shop.example"},
		{"resend", responses{"": `401 {"name":"restricted_api_key"}`}, "ok", "cannot list"},
		{"resend", responses{"": `403 {"name":"restricted_api_key","message":"API key is not active"}`}, "error", "not active"},
		{"resend", responses{"": `200 {"data":[],"has_more":true}`}, "ok", "first 100"},
	} {
		got := verifyResult(t, openMock(t, tc.provider, func(w http.ResponseWriter, r *http.Request) {
			code, body, _ := strings.Cut(cmp.Or(tc.responses[r.URL.EscapedPath()], tc.responses[""], "500 "), " ")
			status, _ := strconv.Atoi(code)
			w.WriteHeader(status)
			fmt.Fprint(w, body)
		}))
		if !strings.HasPrefix(got, tc.result) || !strings.Contains(got, tc.contains) {
			t.Errorf("%+v: got %s", tc, got)
		}
	}
}

func TestVerify_WithoutALogin(t *testing.T) {
	t.Parallel()
	const denied = "554 5.7.1 Recipient address rejected: Access denied"
	for _, tc := range []struct{ command, reply, want string }{
		{"RCPT", denied, "error: bad_credentials: " + denied + "; the account has no login"},
		{"RCPT", "550 Administrative prohibition", "error: bad_credentials"},
		{"RCPT TO:<no-reply@", denied, "ok: the sender, because"},
		{"RCPT", "550 Unrouteable address", "ok: the sender, because"},
		{"RCPT", "550 5.4.1 Recipient address rejected: Access denied", "ok: the sender, because"}, // Microsoft's unknown recipient
		{"EHLO", "250-mail.example\r\n250 AUTH PLAIN", "ok: the From header, which some servers check only after receiving a whole email; recipients at other domains"},
	} {
		cfg, _ := startCountingServer(t, func(line string, _ int) string {
			if strings.HasPrefix(line, tc.command) {
				return tc.reply
			}
			return ""
		})
		if got := verifyResult(t, openSender(t, cfg)); !strings.HasPrefix(got, tc.want) {
			t.Errorf("%+v: got %s", tc, got)
		}
	}
}

func TestVerify_ConnectTimeout(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	got := fmt.Sprint(openSender(t, simulatedAccount(startServer(t))).Check(ctx))
	if !strings.Contains(got, "blocks the SMTP port") || !strings.HasSuffix(got, "i/o timeout)") {
		t.Errorf("got %s, want advice about a blocked port, and the cause", got)
	}
}

// Postmark and Resend keep accepting email while the rest of their API is down.
func TestCheckOutage_TestsOnlyTheSendEndpoint(t *testing.T) {
	t.Parallel()
	for provider, sendPath := range map[string]string{"postmark": "/email", "resend": "/emails"} {
		for sendStatus, wantOutage := range map[int]bool{400: false, 401: false, 422: false, 429: false, 500: true, 503: true} {
			sender := openMock(t, provider, func(w http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				if r.Method == http.MethodPost && r.URL.Path == sendPath && string(body) == "{}" {
					w.WriteHeader(sendStatus)
					return
				}
				w.WriteHeader(http.StatusServiceUnavailable)
			})
			if err := sender.CheckOutage(t.Context()); (err != nil) != wantOutage {
				t.Errorf("%s, status %d: got %v, want an outage: %t", provider, sendStatus, err, wantOutage)
			}
			if err := sender.Check(t.Context()); !strings.Contains(fmt.Sprint(err), "503") {
				t.Errorf("%s: Check returned %v, want the 503 of the account's endpoint", provider, err)
			}
		}
	}
}
