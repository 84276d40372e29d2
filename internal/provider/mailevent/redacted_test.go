package mailevent

import (
	"fmt"
	"testing"
)

func TestParse_MailgunRedactedRecipient(t *testing.T) {
	t.Parallel()
	for recipient, want := range map[string]string{"[REDACTED]": "", "ann@example.com": "ann@example.com"} {
		for _, name := range []string{"complained", "unsubscribed", "delivered"} {
			events, err := Parse(Mailgun, fmt.Appendf(nil, `{"id": "1", "event": %q, "timestamp": 1, "recipient": %q}`, name, recipient))
			if err != nil || len(events) != 1 || events[0].Recipient != want {
				t.Errorf("%s for %s: got %+v, %v; want the recipient %q", name, recipient, events, err, want)
			}
		}
	}
}
