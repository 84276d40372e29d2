package email

import "testing"

func TestBaseURL(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ provider, region, host string }{
		{"ses", "us-east-2", "email.us-east-2.amazonaws.com"}, {"sendgrid", "", "api.sendgrid.com"}, {"sendgrid", "eu", "api.eu.sendgrid.com"},
		{"mailgun", "us", "api.mailgun.net"}, {"mailgun", "eu", "api.eu.mailgun.net"}, {"postmark", "", "api.postmarkapp.com"}, {"resend", "", "api.resend.com"},
	} {
		if got := (Config{Region: tc.region}).baseURL(apis[tc.provider]); got != "https://"+tc.host {
			t.Errorf("%+v: got %s", tc, got)
		}
	}
}
