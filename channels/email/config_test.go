package email_test

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/channels/email"
)

func TestConfig_Validate(t *testing.T) {
	t.Parallel()
	good := email.Config{SMTP: "smtp://user:secret@mail.example.com:587", TLS: "starttls", From: "Shop <no-reply@example.com>"}
	for _, tt := range []struct {
		name  string
		edit  func(*email.Config)
		field string // empty if the configuration is valid
	}{
		{"good", func(*email.Config) {}, ""},
		{"no user", func(c *email.Config) { c.SMTP = "smtp://mail.example.com"; c.TLS = "none" }, ""},
		{"clear on loopback", func(c *email.Config) { c.SMTP = "smtp://user:secret@127.0.0.1:2525"; c.TLS = "none" }, ""},
		{"endpoint", func(c *email.Config) { c.Endpoint = "smtp://127.0.0.1:2525" }, ""},
		{"no server", func(c *email.Config) { c.SMTP = "" }, "smtp"},
		{"https", func(c *email.Config) { c.SMTP = "https://mail.example.com" }, "smtp"},
		{"a port that there is not", func(c *email.Config) { c.SMTP = "smtp://user:secret@mail.example.com:58700000" }, "smtp"},
		{"with a path", func(c *email.Config) { c.SMTP = "smtp://mail.example.com/a" }, "smtp"},
		{"clear elsewhere", func(c *email.Config) { c.TLS = "none" }, "tls"},
		{"unknown tls", func(c *email.Config) { c.TLS = "maybe" }, "tls"},
		{"no from", func(c *email.Config) { c.From = "" }, "from"},
		{"bad from", func(c *email.Config) { c.From = "Shop" }, "from"},
		{"two froms", func(c *email.Config) { c.From = "a@example.com, b@example.com" }, "from"},
		{"endpoint with a user", func(c *email.Config) { c.Endpoint = "smtp://a:b@127.0.0.1:2525" }, "endpoint"},
		{"common field", func(c *email.Config) { c.MaxPerSecond = new(-5.0) }, "max_per_second"},
		{"own headers", func(c *email.Config) {
			c.IDHeader, c.KeyHeader = `X-SMTPAPI: {"unique_args": {"delivery": "{id}"}}`, "Resend-Idempotency-Key"
		}, ""},
		{"a header of the mail's", func(c *email.Config) { c.IDHeader = "subject" }, "id_header"},
		{"an EHLO address", func(c *email.Config) { c.EHLOName = "[192.0.2.1]" }, ""},
		{"an EHLO name of two lines", func(c *email.Config) { c.EHLOName = "a.example\r\nRSET" }, "ehlo_name"},
		{"no header", func(c *email.Config) { c.IDHeader = "Mail Id" }, "id_header"},
		{"no place for the id", func(c *email.Config) { c.IDHeader = "X-Mail-Id: delivery" }, "id_header"},
		{"two lines", func(c *email.Config) { c.KeyHeader = "X-Key: {key}\r\nBcc: a@example.com" }, "key_header"},
		{"one header for both", func(c *email.Config) { c.IDHeader, c.KeyHeader = "X-Id", "x-id" }, "key_header"},
		{"tokens", func(c *email.Config) {
			c.SMTP = "smtp://no-reply@example.com@mail.example.com"
			c.OAuth = email.OAuthConfig{TokenURL: "https://login.example.com/token", ClientID: "a", ClientSecret: "secret"}
		}, ""},
		{"a token and a password", func(c *email.Config) { c.OAuth.TokenFile = "token" }, "smtp"},
		{"a token of two origins", func(c *email.Config) {
			c.SMTP, c.OAuth = "smtp://user@mail.example.com", email.OAuthConfig{TokenFile: "token", ClientSecret: "secret"}
		}, "oauth.token_file"},
		{"no secret", func(c *email.Config) {
			c.SMTP, c.OAuth = "smtp://user@mail.example.com", email.OAuthConfig{TokenURL: "https://login.example.com/token", ClientID: "a"}
		}, "oauth.client_secret"},
		{"tokens in the clear", func(c *email.Config) {
			c.SMTP, c.OAuth = "smtp://user@mail.example.com", email.OAuthConfig{TokenURL: "http://login.example.com/secret", ClientID: "a", ClientSecret: "b"}
		}, "oauth.token_url"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c := good
			tt.edit(&c)
			wrong := c.Validate()
			switch {
			case tt.field == "" && len(wrong) > 0:
				t.Errorf("got %v, want nothing wrong", wrong[0])
			case tt.field != "" && (len(wrong) != 1 || wrong[0].Field != tt.field):
				t.Errorf("got %v, want one about %s", wrong, tt.field)
			}
			for _, w := range wrong {
				if strings.Contains(w.Message, "secret") {
					t.Errorf("the message holds the password: %v", w)
				}
			}
		})
	}
}
