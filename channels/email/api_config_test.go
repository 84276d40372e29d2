package email

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/notifier/notifier/channels"
)

func TestBaseURL(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ provider, region, host string }{
		{"ses", "eusc-de-east-1", "email.eusc-de-east-1.amazonaws.eu"},
		{"ses", "us-east-2", "email.us-east-2.amazonaws.com"}, {"sendgrid", "", "api.sendgrid.com"}, {"sendgrid", "eu", "api.eu.sendgrid.com"},
		{"mailgun", "us", "api.mailgun.net"}, {"mailgun", "eu", "api.eu.mailgun.net"}, {"postmark", "", "api.postmarkapp.com"}, {"resend", "", "api.resend.com"},
	} {
		if got := (Config{Region: tc.region}).baseURL(Config{Provider: tc.provider}.api()); got != "https://"+tc.host {
			t.Errorf("%+v: got %s", tc, got)
		}
	}
}

// deadlineRecorder is an HTTP transport that records a request's deadline and sends nothing.
type deadlineRecorder struct{ deadline time.Time }

func (d *deadlineRecorder) RoundTrip(req *http.Request) (*http.Response, error) {
	d.deadline, _ = req.Context().Deadline()
	return nil, errors.New("not sent")
}

// An API replaces the default timeout, but not one that the policy sets.
func TestAPI_Timeout(t *testing.T) {
	t.Parallel()
	type terms struct {
		timeout time.Duration
		fitted  bool
	}
	for stored, replaced := range map[terms]bool{{Kind{}.SendTimeout(), false}: true, {5 * time.Minute, true}: true, {5 * time.Minute, false}: false} {
		cfg := Config{Provider: "resend", APIKey: "key", From: "a@example.com"}
		cfg.Endpoint = "https://127.0.0.1:1"
		s, err := New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		recorder, d := &deadlineRecorder{}, testDelivery
		s.transport.(*apiTransport).client.Transport = recorder
		d.Content = []byte(`{"subject":"s","text":"t"}`)
		d.Terms.SendTimeout = stored.timeout
		d.Terms.TimeoutFitted = stored.fitted
		s.Send(t.Context(), &channels.Call{Delivery: &d, Guard: &channels.Guard{}})
		if recorder.deadline.IsZero() == replaced || time.Until(recorder.deadline) > apiTimeout {
			t.Errorf("%+v: got the deadline %s", stored, recorder.deadline)
		}
	}
}
