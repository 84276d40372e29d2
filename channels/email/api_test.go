package email_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/channelstest"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/provider/mailevent"
	"github.com/notifier/notifier/internal/provider/tunnel/tunneltest"
)

var providers = mailevent.Names()

// apiAccount returns an account of provider at a loopback endpoint.
func apiAccount(provider, endpoint, key string) email.Config {
	cfg := email.Config{Provider: provider, APIKey: key, From: "Shop <no-reply@shop.example>"}
	cfg.Endpoint, cfg.AllowPrivate = endpoint, true
	switch provider {
	case "ses":
		cfg.APIKey, cfg.Region, cfg.AWS = "", "eu-west-1", &email.AWSConfig{AccessKeyID: "notifier", SecretAccessKey: key}
	case "mailgun":
		cfg.Domain = "mg.shop.example"
	}
	return cfg
}

func openAPI(t *testing.T, provider string, s *simulate.Server) *email.Sender {
	t.Helper()
	sender := openSender(t, apiAccount(provider, s.HTTPURL(), s.Files().SMTPPassword))
	t.Cleanup(func() { _ = sender.Close() })
	return sender
}

// openMock returns a sender whose provider is h.
func openMock(t *testing.T, provider string, h http.HandlerFunc) *email.Sender {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return openSender(t, apiAccount(provider, server.URL, "the-api-key"))
}

var (
	unknownResult   = wantResult(notifier.OutcomeUnknown, notifier.ReasonProviderError)
	accountResult   = wantResult(notifier.OutcomeNotSent, notifier.ReasonBadCredentials)
	recipientResult = channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials, AddressOnly: true}
	refusedResult   = wantResult(notifier.OutcomeRejected, notifier.ReasonRefused)
	tooLargeResult  = wantResult(notifier.OutcomeRejected, notifier.ReasonBadContent)
	throttledResult = channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, AccountWide: true}
)

// apiCases returns the common HTTP cases. An email API's rate limit applies to the account, a
// response outside its table is unknown, and it reports invalid addresses only in receipts.
func apiCases() []channelstest.Case {
	cases := channelstest.HTTPCases()
	for i := range cases {
		switch want := &cases[i].Want; {
		case want.Reason == notifier.ReasonThrottled:
			want.AccountWide = true
		case want.NotFinal:
			*want = unknownResult
		case want.Outcome == notifier.OutcomeInvalidAddress:
			*want = refusedResult
		}
	}
	return cases
}

func apiAnswers(provider string) []channelstest.Case {
	answer := channelstest.Answer
	oneSecond := throttledResult
	oneSecond.RetryAfter = time.Second
	cases := map[string][]channelstest.Case{
		"ses": {
			answer(429, "TooManyRequestsException Maximum sending rate exceeded.", oneSecond),
			answer(429, "TooManyRequestsException Daily message quota exceeded.", throttledResult),
			answer(400, "ThrottlingException", throttledResult), answer(400, "LimitExceededException", throttledResult),
			answer(400, "AccountSuspendedException", accountResult), answer(400, "com.amazon#SendingPausedException:http://internal/", accountResult),
			answer(400, "MailFromDomainNotVerifiedException", accountResult), answer(400, "MessageRejected Email address is not verified.", accountResult),
			answer(400, "MessageRejected", refusedResult), answer(400, "BadRequestException", refusedResult),
			answer(403, "AccessDeniedException", accountResult), answer(403, "InvalidSignatureException", accountResult),
			answer(404, "NotFoundException", accountResult), answer(400, "NewException", unknownResult), answer(200, "Unexpected", unknownResult),
			answer(404, "NotFoundException List with name: news doesn't exist.", recipientResult),
			answer(404, "NotFoundException Topic offers doesn't exist.", recipientResult),
			answer(400, "MessageRejected Sending paused for this account.", accountResult),
			answer(400, "MessageRejected Sending suspended for this account.", accountResult), answer(413, "", tooLargeResult),
		},
		"sendgrid": {
			answer(400, "", refusedResult), answer(413, "", tooLargeResult), answer(401, "Maximum credits exceeded", accountResult),
			answer(403, "The from address does not match a verified Sender Identity.", accountResult), answer(403, "", accountResult),
			answer(404, "", accountResult), answer(405, "", accountResult), answer(406, "", accountResult),
			answer(200, "", unknownResult), // sandbox mode
		},
		"mailgun": {
			answer(200, "Mailgun Magnificent API", accountResult), answer(200, "Unexpected", unknownResult),
			answer(400, "Sandbox subdomains are for test purposes only.", recipientResult), answer(400, "", refusedResult),
			answer(401, "Forbidden", accountResult), answer(403, "", accountResult), answer(404, "Domain not found", accountResult),
			answer(403, "Sandbox subdomains are for test purposes only.", recipientResult), answer(413, "", tooLargeResult),
			answer(403, "Free accounts are for test purposes only. Add the address to authorized recipients.", recipientResult),
			answer(420, "recipient limit exceeded", throttledResult),
		},
		"postmark": {
			answer(401, "10", accountResult), answer(413, "", tooLargeResult), answer(422, "999", unknownResult), answer(200, "406", unknownResult),
			answer(403, "1480", accountResult), answer(422, "412", recipientResult),
		},
		"resend": {
			answer(400, "validation_error API key is invalid", accountResult), answer(400, "validation_error", refusedResult),
			answer(401, "missing_api_key", accountResult), answer(403, "validation_error The shop.example domain is not verified.", accountResult),
			answer(403, "suspended_api_key", accountResult), answer(422, "invalid_attachment", refusedResult),
			answer(409, "concurrent_idempotent_requests", unknownResult), answer(409, "invalid_idempotent_request", unknownResult),
			answer(429, "daily_quota_exceeded", throttledResult), answer(451, "security_error", refusedResult), answer(413, "", tooLargeResult),
			answer(403, "validation_error You can only send testing emails to your own email address.", recipientResult),
		},
	}[provider]
	if provider == "postmark" {
		for _, code := range []string{"10", "400", "401", "405", "413"} {
			cases = append(cases, answer(422, code, accountResult))
		}
		for _, code := range []string{"300", "402", "403", "406", "411", "1235"} {
			cases = append(cases, answer(422, code, refusedResult))
		}
	}
	// A proxy can return these pages after it has forwarded the request.
	for _, status := range []int{200, 400, 403, 404, 405, 406, 408, 422, 502} {
		page := answer(status, "page", unknownResult)
		page.Fault.HTML, page.Fault.Effect = true, new(true)
		cases = append(cases, page)
	}
	return cases
}

func TestAPI_Suite(t *testing.T) {
	t.Parallel()
	for _, provider := range providers {
		t.Run(provider, func(t *testing.T) {
			t.Parallel()
			channelstest.Run(t, channelstest.Subject{
				Kind: email.Kind{},
				Open: func(t *testing.T, s *simulate.Server) channels.Channel { return openAPI(t, provider, s) },
				Address: func(_ *simulate.Server, n int) notifier.Address {
					return notifier.Address{Value: fmt.Sprintf("ann%d@example.com", n), Name: `Lee, "Ann" Ö`}
				},
				Fields: map[string]any{"subject": "Your order", "text": "It left.", "html": "<p>It left.</p>"},
				Crowd:  20,
				Cases:  apiCases(), Answers: apiAnswers(provider),
			})
		})
	}
}

// An unverified address holds the whole account only if it is the account's own sender.
func TestAPI_UnverifiedAddress(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	sender := openAPI(t, "ses", s)
	for _, tc := range []struct {
		from, failed string
		addressOnly  bool
	}{
		{"", "no-reply@shop.example", false},
		{"", "ann@example.com, no-reply@shop.example", false},
		{"", "ann@example.com", true},
		{"news@other.example", "news@other.example", true},
	} {
		s.SetFaults([]simulate.Fault{{Kind: simulate.FaultStatus, Status: 400, Reason: "MessageRejected Email address is not verified: " + tc.failed}})
		got := sendAttempt(t, sender, newDelivery(t, map[string]any{"subject": "s", "text": "t", "from": tc.from}), time.Minute, nil)
		if got.Reason != notifier.ReasonBadCredentials || got.AddressOnly != tc.addressOnly || strings.Contains(got.ProviderStatus, "ann@") {
			t.Errorf("%+v: got %+v", tc, got)
		}
	}
}

func TestAPI_RateLimitReset(t *testing.T) {
	t.Parallel()
	tomorrow := time.Now().Add(24 * time.Hour)
	for reset, want := range map[int64]time.Duration{tomorrow.Unix(): 10 * time.Minute, tomorrow.UnixMilli(): 10 * time.Minute, 1e9: 0, 1e12: 0} {
		sender := openMock(t, "mailgun", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-RateLimit-Reset", strconv.FormatInt(reset, 10))
			http.Error(w, `{"message": "the-api-key is over its limit"}`, http.StatusTooManyRequests)
		})
		if got := sendAttempt(t, sender, smallDelivery(t), time.Minute, nil); got.RetryAfter != want || got.ProviderStatus != "429 … is over its limit" {
			t.Errorf("reset at %d: got %+v, want a delay of %s", reset, got, want)
		}
	}
}

func TestAPI_Proxy(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	addr := strings.TrimPrefix(s.HTTPURL(), "http://")
	handler := &tunneltest.Proxy{Routes: map[string]string{addr: addr}}
	proxy := httptest.NewServer(handler)
	defer proxy.Close()
	cfg := apiAccount("sendgrid", s.HTTPURL(), s.Files().SMTPPassword)
	cfg.Proxy = proxy.URL
	sender := openSender(t, cfg)
	defer sender.Close()
	if got := sendAttempt(t, sender, smallDelivery(t), time.Minute, nil); got.Outcome != notifier.OutcomeSent || !slices.Equal(handler.Targets(), []string{addr}) {
		t.Errorf("got %+v after CONNECT to %v", got, handler.Targets())
	}
}

func TestAPI_Config(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		provider string
		change   func(*email.Config)
		invalid  string
	}{
		{"resend", func(c *email.Config) { c.Provider = "gmail" }, "provider"},
		{"resend", func(c *email.Config) { c.Provider, c.Endpoint, c.SMTP = "", "", "smtp://127.0.0.1" }, "api_key"},
		{"resend", func(c *email.Config) { c.APIKey = "" }, "api_key"},
		{"resend", func(c *email.Config) { c.APIKey += "\n" }, "api_key"},
		{"resend", func(c *email.Config) { c.SMTP, c.KeyWindow, c.Region = "smtp://h", time.Hour, "eu" }, "smtp key_window region"},
		{"resend", func(c *email.Config) { c.Endpoint = "smtp://127.0.0.1" }, "endpoint"},
		{"resend", func(c *email.Config) { c.AllowPrivate = false }, "endpoint"},
		{"sendgrid", func(c *email.Config) { c.Region = "*" }, "region"},
		{"mailgun", func(c *email.Config) { c.Domain = "" }, "domain"},
		{"mailgun", func(c *email.Config) { c.Domain = "a.example/../b" }, "domain"},
		{"ses", func(c *email.Config) { c.Region = "example.com/" }, "region"},
		{"ses", func(c *email.Config) { c.AWS = nil }, "aws"},
		{"ses", func(c *email.Config) { c.AWS.SecretAccessKey = "" }, "aws.secret_access_key"},
		{"ses", func(c *email.Config) { c.AWS.FromEnvironment = true }, "aws.from_environment"},
		{"ses", func(c *email.Config) { c.ReceiptTopics = []string{"arn:aws:sns:eu-west-1:123456789012:events"} }, ""},
		{"postmark", func(c *email.Config) { c.ReceiptSecrets = []string{webhookPassword} }, ""},
		{"postmark", func(c *email.Config) { c.ReceiptSecrets, c.ReceiptProvider = []string{webhookPassword}, "mailgun" }, "receipt_provider"},
	} {
		cfg := apiAccount(tc.provider, "http://127.0.0.1:1", "the-api-key")
		tc.change(&cfg)
		var invalid []string
		for _, err := range cfg.Validate() {
			if invalid = append(invalid, err.Field); strings.Contains(err.Message, "the-api-key") {
				t.Errorf("the error contains the key: %v", err)
			}
		}
		if got := strings.Join(invalid, " "); got != tc.invalid {
			t.Errorf("%+v: got errors for %q, want %q", cfg, got, tc.invalid)
		}
	}
}
