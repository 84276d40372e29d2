//go:build compat

package upgrade

import (
	"bufio"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// The region does not exist. The SES account reaches its host through eventSigner.sns.
const (
	snsHost  = "sns.xx-fixture-1.amazonaws.com"
	snsTopic = "arn:aws:sns:xx-fixture-1:000000000000:events"
)

// eventSigner holds the keys that sign the events of SendGrid and SES.
type eventSigner struct {
	sendGridKey       *ecdsa.PrivateKey
	sendGridPublicKey string
	snsKey            *rsa.PrivateKey
	// sns is a proxy that forwards nothing. It responds to every tunnelled request with the signing certificate.
	sns *httptest.Server
}

var sharedSNSKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

// newEventSigner writes the certificate of snsHost to sns.pem in dir.
func newEventSigner(t *testing.T, dir string) *eventSigner {
	t.Helper()
	sendGridKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	public, err := x509.MarshalPKIXPublicKey(sendGridKey.Public())
	must(t, err)

	snsKey, err := sharedSNSKey()
	must(t, err)
	template := &x509.Certificate{DNSNames: []string{snsHost}, NotAfter: time.Now().Add(24 * time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, snsKey.Public(), snsKey)
	must(t, err)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	must(t, os.WriteFile(filepath.Join(dir, "sns.pem"), certificate, 0o600))

	sns := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		fmt.Fprint(conn, "HTTP/1.1 200 OK\r\n\r\n")
		tunnel := tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: snsKey}}})
		defer tunnel.Close()
		if _, err := http.ReadRequest(bufio.NewReader(tunnel)); err == nil {
			fmt.Fprintf(tunnel, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(certificate), certificate)
		}
	}))
	t.Cleanup(sns.Close)
	return &eventSigner{sendGridKey: sendGridKey, sendGridPublicKey: base64.StdEncoding.EncodeToString(public), snsKey: snsKey, sns: sns}
}

func (o *opened) sign(key crypto.Signer, text string) string {
	digest := sha256.Sum256([]byte(text))
	signature, err := key.Sign(rand.Reader, digest[:], crypto.SHA256)
	must(o.T, err)
	return base64.StdEncoding.EncodeToString(signature)
}

// postCallback posts a provider's callback, which must be accepted.
func (o *opened) postCallback(path, body string, header ...string) {
	o.Helper()
	if response, value := o.sendRequest(o.T, "POST "+path, body, header...); response.StatusCode >= http.StatusMultipleChoices {
		o.Errorf("callback %s: got %s, %v", body, response.Status, value)
	}
}

// postGroupEvent reports that the named recipient left or rejoined the SendGrid group of fx_group.
func (o *opened) postGroupEvent(name, event string, at time.Time) {
	o.Helper()
	body := fmt.Sprintf(`[{"event": %q, "email": "%s@example.com", "delivery": %q, "asm_group_id": 7, "timestamp": %d, "sg_event_id": %q}]`,
		event, name, o.lastDelivery(o.IDs[name])["id"], at.Unix(), rand.Text())
	now := fmt.Sprint(time.Now().Unix())
	o.postCallback("/v1/receipts/email.sendgrid", body,
		"X-Twilio-Email-Event-Webhook-Timestamp", now,
		"X-Twilio-Email-Event-Webhook-Signature", o.sign(o.provider.signer.sendGridKey, now+body))
}

// postTopicEvent reports that the named recipient's status for the SES topic "offers" changed. The topic "tips" stays off.
func (o *opened) postTopicEvent(name, before, after string, at time.Time) {
	o.Helper()
	const preferences = `{"unsubscribeAll": false, "topicSubscriptionStatus": [
		{"topicName": "offers", "subscriptionStatus": %q}, {"topicName": "tips", "subscriptionStatus": "OptOut"}]}`
	const event = `{"eventType": "Subscription", "mail": {"messageId": %q, "destination": ["%s@example.com"], "tags": {"delivery": [%q]}},
		"subscription": {"contactList": "news", "timestamp": %q, "oldTopicPreferences": ` + preferences + `, "newTopicPreferences": ` + preferences + `}}`
	delivery := o.lastDelivery(o.IDs[name+"_offers"])["id"].(string)
	message := map[string]string{
		"Message":   fmt.Sprintf(event, strings.TrimPrefix(delivery, "dlv_"), name, delivery, at.UTC().Format(time.RFC3339), before, after),
		"MessageId": rand.Text(),
		"Timestamp": time.Now().UTC().Format(time.RFC3339),
		"TopicArn":  snsTopic,
		"Type":      "Notification",
	}
	var signed strings.Builder
	for _, field := range slices.Sorted(maps.Keys(message)) {
		fmt.Fprintf(&signed, "%s\n%s\n", field, message[field])
	}
	message["Signature"] = o.sign(o.provider.signer.snsKey, signed.String())
	message["SignatureVersion"] = "2"
	message["SigningCertURL"] = "https://" + snsHost + "/SimpleNotificationService-0.pem"
	body, err := json.Marshal(message)
	must(o.T, err)
	o.postCallback("/v1/receipts/email.ses", string(body), "Content-Type", "text/plain")
}
