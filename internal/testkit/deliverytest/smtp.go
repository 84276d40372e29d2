package deliverytest

import (
	"net/url"
	"testing"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/channels/simulate"
)

// NewSMTPSender returns the real email channel, connected to a simulated server.
func NewSMTPSender(t *testing.T) (*email.Sender, *simulate.Server) {
	server, err := simulate.Start(simulate.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	files := server.Files()
	u := url.URL{Scheme: "smtp", User: url.UserPassword(files.SMTPUser, files.SMTPPassword), Host: server.SMTPAddr()}
	sender, err := email.New(email.Config{SMTP: u.String(), TLS: "starttls", From: "shop@example.com", AccountConfig: channels.AccountConfig{CAFile: files.CAFile}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = sender.Close() })
	return sender, server
}
