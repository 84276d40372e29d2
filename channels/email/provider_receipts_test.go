package email_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/emersion/go-smtp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/email"
)

const webhookPassword = "a-password-for-the-webhook"

func TestConfig_ReceiptProvider(t *testing.T) {
	t.Parallel()
	const topic = "arn:aws:sns:eu-west-1:123456789012:events"
	for _, tc := range []struct{ provider, secret, topic, header, invalid string }{
		{"ses", "", topic, "", ""},
		{"ses", "", topic, "X-SES-MESSAGE-TAGS: team=shop, delivery={id}", ""},
		{"ses", "", topic, "X-SES-MESSAGE-TAGS: id={id}", "id_header"},
		{"ses", "", "", "", "receipt_topics"},
		{"ses", "", "events", "", "receipt_topics[0]"},
		{"ses", webhookPassword, topic, "", "receipt_secrets"},
		{"", "", topic, "", "receipt_topics"},
		{"gmail", "", "", "", "receipt_provider"},
		{"sendgrid", webhookPassword, "", "", "receipt_secrets[0]"},
		{"resend", webhookPassword, "", "", "receipt_secrets[0]"},
		{"mailgun", webhookPassword, "", "", ""},
		{"mailgun", "", "", "", "receipt_secrets"},
		{"postmark", "short", "", "", "receipt_secrets[0]"},
		{"postmark", webhookPassword, "", "X-Delivery-Id", "id_header"},
	} {
		cfg := email.Config{SMTP: "smtp://127.0.0.1", From: "a@example.com", IDHeader: tc.header,
			ReceiptProvider: tc.provider, ReceiptSecrets: strings.Fields(tc.secret), ReceiptTopics: strings.Fields(tc.topic)}
		var invalid string
		for _, err := range cfg.Validate() {
			invalid += err.Field
			if strings.Contains(err.Message, webhookPassword) {
				t.Errorf("the error contains the secret: %v", err)
			}
		}
		if invalid != tc.invalid {
			t.Errorf("%+v: got errors for %q", tc, invalid)
		}
	}
}

// queueIDSession accepts every email and replies with a queue ID.
type queueIDSession struct{}

func (queueIDSession) Reset()                               {}
func (queueIDSession) Logout() error                        { return nil }
func (queueIDSession) Mail(string, *smtp.MailOptions) error { return nil }
func (queueIDSession) Rcpt(string, *smtp.RcptOptions) error { return nil }
func (queueIDSession) Data(io.Reader) error {
	return &smtp.SMTPError{Code: 250, Message: "Ok: queued as 4F2A1"}
}

// A provider's events may use a different message ID than its SMTP reply.
func TestReceiptProvider_BounceWithAnotherMessageID(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) { return queueIDSession{}, nil }))
	defer server.Close()
	go func() { _ = server.Serve(listener) }()
	cfg := email.Config{SMTP: "smtp://" + listener.Addr().String(), TLS: "none", From: "a@example.com"}
	cfg.ReceiptProvider, cfg.ReceiptSecrets = "postmark", []string{webhookPassword}
	sender, d := openSender(t, cfg), smallDelivery(t)
	defer sender.Close()
	result := sendAttempt(t, sender, d, time.Minute, nil)
	if result.Outcome != notifier.OutcomeSent || !strings.Contains(result.ProviderStatus, "queued as") {
		t.Fatalf("got %+v, want sent with a queue ID", result)
	}
	req := http.Request{Header: http.Header{}}
	req.SetBasicAuth("postmark", webhookPassword)
	receipts, err := sender.Receipts("", req.Header, fmt.Appendf(nil,
		`{"RecordType":"Bounce","Type":"HardBounce","MessageID":"m1","BouncedAt":"2026-01-01T00:00:00Z","Metadata":{"delivery":%q}}`, d.ID))
	if err != nil || len(receipts) != 1 {
		t.Fatalf("got %v and %v, want one receipt", receipts, err)
	}
	views := []notifier.ReceiptView{{State: receipts[0].State, ProviderID: receipts[0].ProviderID}}
	if state, _ := notifier.ApplyReceipts(notifier.StateSent, "", result.ProviderID, views); state != notifier.StateRejected {
		t.Errorf("got %s, want rejected", state)
	}
}
