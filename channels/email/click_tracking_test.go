package email

import (
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestDisableClickTracking(t *testing.T) {
	t.Parallel()
	type headers = map[string]string
	const off = `"filters":{"clicktrack":{"settings":{"enable":0,"enable_text":false}}`
	trackClicks := headers{"X-SMTPAPI": `{"filters": {"clicktrack": {"settings": {"enable": 1}}}}`}
	long := headers{"X-SMTPAPI": `{"unique_args": {"a": "` + strings.Repeat("a", 850) + `"}}`}
	for name, tc := range map[string]struct {
		host           string
		template, want headers
	}{
		"SendGrid": {"smtp.sendgrid.net", nil, headers{"X-SMTPAPI": `{` + off + `}}`}},
		"SendGrid with other settings": {"smtp.sendgrid.net", headers{"x-smtpapi": `{"category": "a", "filters": {"opentrack": {"settings": {"enable": 1}}}}`},
			headers{"X-SMTPAPI": `{"category":"a",` + off + `,"opentrack":{"settings":{"enable":1}}}}`}},
		"SendGrid with tracking":      {"smtp.sendgrid.net", trackClicks, trackClicks},
		"SendGrid with a full header": {"smtp.sendgrid.net", long, long},
		"Postmark":                    {"smtp.postmarkapp.com", nil, headers{"X-PM-TrackLinks": "None"}},
		"Postmark with tracking":      {"smtp.postmarkapp.com", headers{"x-pm-tracklinks": "HtmlOnly"}, headers{"X-PM-TrackLinks": "HtmlOnly"}},
		"Mailgun":                     {"smtp.eu.mailgun.org", nil, headers{"X-Mailgun-Track-Clicks": "no"}},
		"Mailgun with click tracking": {"smtp.mailgun.org", headers{"X-Mailgun-Track-Clicks": "yes"}, headers{"X-Mailgun-Track-Clicks": "yes"}},
		"Mailgun with all tracking":   {"smtp.mailgun.org", headers{"X-Mailgun-Track": "yes"}, headers{"X-Mailgun-Track": "yes"}},
		"another server":              {"mail.example.com", nil, nil},
	} {
		s, err := New(Config{SMTP: "smtp://" + tc.host + ":587", From: "a@example.com"}) // New does not connect
		if err != nil {
			t.Fatal(err)
		}
		c := &content{Headers: maps.Clone(tc.template)}
		s.disableClickTracking(c)
		if diff := cmp.Diff(tc.want, c.Headers); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
		s.Close()
	}
}
