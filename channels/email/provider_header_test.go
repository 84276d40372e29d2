package email

import "testing"

func TestReceiptProvider_SetsIDHeader(t *testing.T) {
	t.Parallel()
	for provider, want := range map[string]customHeader{
		"ses":      {"X-SES-MESSAGE-TAGS", "delivery={id}"},
		"sendgrid": {"X-SMTPAPI", `{"unique_args": {"delivery": "{id}"}}`},
		"mailgun":  {"X-Mailgun-Variables", `{"delivery": "{id}"}`},
		"postmark": {"X-PM-Metadata-delivery", "{id}"},
		"resend":   {},
	} {
		if got, _, errs := (Config{ReceiptProvider: provider}).parseCustomHeaders(); got != want || errs != nil {
			t.Errorf("%s: got %v and %v, want %v", provider, got, errs, want)
		}
	}
}
