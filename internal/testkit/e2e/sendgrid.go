package e2e

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

// SendGridWebhook posts events as SendGrid does.
type SendGridWebhook struct {
	key    *ecdsa.PrivateKey
	Client *http.Client
	// Settings makes an email account accept the events.
	Settings string
}

type SendGridEvent struct {
	Event     string              `json:"event"`
	Delivery  notifier.DeliveryID `json:"delivery"`
	MessageID string              `json:"sg_message_id"`
	Timestamp int64               `json:"timestamp"`
	Status    string              `json:"status,omitempty"`
	Group     string              `json:"asm_group_id,omitempty"`
}

// AddSendGridWebhook makes the email account of an installation accept SendGrid's events.
func AddSendGridWebhook(t *testing.T, dir string) *SendGridWebhook {
	t.Helper()
	w := NewSendGridWebhook(t)
	ReplaceInConfig(t, dir, "{smtp:", "{"+w.Settings+", smtp:")
	return w
}

func NewSendGridWebhook(t *testing.T) *SendGridWebhook {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	public, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	if err != nil {
		t.Fatal(err)
	}
	return &SendGridWebhook{
		key:      key,
		Client:   &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}, Timeout: testkit.Timeout},
		Settings: fmt.Sprintf("receipt_provider: sendgrid, receipt_secrets: [%q]", base64.StdEncoding.EncodeToString(public)),
	}
}

// SendGridEvents returns an event about the first delivery of each notification.
func SendGridEvents(event string, about ...notifier.Notification) (events []SendGridEvent) {
	for _, n := range about {
		d := &n.Deliveries[0]
		messageID := cmp.Or(d.Attempts[0].ProviderID, n.Key)
		events = append(events, SendGridEvent{Event: event, Delivery: d.ID, MessageID: messageID, Timestamp: time.Now().Unix()})
	}
	return events
}

// Sign returns the header and body of a request with the given events.
func (w *SendGridWebhook) Sign(events []SendGridEvent) (http.Header, []byte, error) {
	body, err := json.Marshal(events)
	if err != nil {
		return nil, nil, err
	}
	at := strconv.FormatInt(time.Now().Unix(), 10)
	digest := sha256.Sum256(append([]byte(at), body...))
	signature, err := ecdsa.SignASN1(rand.Reader, w.key, digest[:])
	header := http.Header{
		"X-Twilio-Email-Event-Webhook-Timestamp": {at},
		"X-Twilio-Email-Event-Webhook-Signature": {base64.StdEncoding.EncodeToString(signature)},
	}
	return header, body, err
}

// Post sends events in one request. It returns nil if they were acknowledged.
func (w *SendGridWebhook) Post(to *Server, events []SendGridEvent) error {
	header, body, err := w.Sign(events)
	if err != nil {
		return err
	}
	req, err := http.NewRequest(http.MethodPost, to.URL()+"/v1/receipts/email.main", bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header = header
	res, err := w.Client.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("post %d events: %s", len(events), res.Status)
	}
	return nil
}
