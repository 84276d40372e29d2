package email

import (
	"testing"

	"github.com/emersion/go-smtp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/providertext"
)

// A server can quote a secret even when it accepts the email.
func TestSentResult_SecretContent(t *testing.T) {
	t.Parallel()
	d := &notifier.Delivery{Content: notifier.Content(`{"text": "Enter 481516"}`), Terms: notifier.Terms{Secret: true}}
	m := message{redactor: providertext.Redactor{Delivery: d}}
	for _, tc := range []struct{ reply, status, id string }{
		{"2.0.0 Ok: queued as 4F2A1B (481516)", "250 2.0.0 Ok: queued as 4F2A1B (…)", "4F2A1B"},
		{"Scanned id=481516", "250 Scanned id=…", ""},
	} {
		if got := m.sentResult(&smtp.DataResponse{StatusText: tc.reply}); got.ProviderStatus != tc.status || got.ProviderID != tc.id {
			t.Errorf("%s: got %+v, want %q with the ID %q", tc.reply, got, tc.status, tc.id)
		}
	}
}
