package mailhook

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	webhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/provider/mailevent"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// formats holds each provider's event template and the fields that replace $KIND in it.
var formats = map[mailevent.Provider]map[string]string{
	mailevent.SES: {
		"template":  `{"mail":{"messageId":"m1","destination":["$TO"],"timestamp":"2020-01-01T00:00:00Z","tags":{"delivery":["$ID"]}},$KIND}`,
		"queued":    `"eventType":"Send"`,
		"delivered": `"eventType":"Delivery","delivery":{"timestamp":"$TIME"}`,
		"hard":      `"eventType":"Bounce","bounce":{"timestamp":"$TIME","bounceType":"Permanent","bounceSubType":"General"}`,
		"soft":      `"eventType":"Bounce","bounce":{"timestamp":"$TIME","bounceType":"Transient","bounceSubType":"MailboxFull"}`,
		"complaint": `"eventType":"Complaint","complaint":{"timestamp":"$TIME","complaintFeedbackType":"abuse"}`,
		"ignored":   `"eventType":"Bounce","bounce":{"timestamp":"$TIME","bounceType":"Transient","bounceSubType":"General","bouncedRecipients":[{}]}`,
	},
	mailevent.SendGrid: {
		"template":  `[{"email":"$TO","delivery":"$ID","timestamp":$UNIX,$KIND}]` + "\r\n",
		"queued":    `"event":"processed","sg_message_id":"m1.recvd-1.0"`,
		"delivered": `"event":"delivered","sg_message_id":"m1.recvd-1.0"`,
		"hard":      `"event":"bounce","type":"bounce","status":"5.0.0"`, // a late bounce has no message ID
		"soft":      `"event":"bounce","type":"blocked","sg_message_id":"m1.recvd-1.0"`,
		"complaint": `"event":"spamreport","sg_message_id":"m1.recvd-1.0"`,
		"ignored":   `"event":"open"`,
	},
	mailevent.Mailgun: {
		"template":  `{"id":"e1","recipient":"$TO","timestamp":$UNIX.25,"user-variables":{"delivery":"$ID"},"message":{"headers":{"message-id":"m1"}},$KIND}`,
		"queued":    `"event":"failed","severity":"temporary"`,
		"delivered": `"event":"delivered"`,
		"hard":      `"event":"failed","severity":"permanent","reason":"bounce"`,
		"soft":      `"event":"failed","severity":"permanent","reason":"old"`,
		"complaint": `"event":"complained"`,
		"ignored":   `"event":"opened"`,
	},
	mailevent.Postmark: {
		"template":  `{"MessageID":"m1","Email":"$TO","Metadata":{"delivery":"$ID"},$KIND}`,
		"queued":    `"RecordType":"Bounce","Type":"Transient","BouncedAt":"$TIME"`,
		"delivered": `"RecordType":"Delivery","DeliveredAt":"$TIME"`,
		"hard":      `"RecordType":"Bounce","Type":"HardBounce","BouncedAt":"$TIME"`,
		"soft":      `"RecordType":"Bounce","Type":"SoftBounce","BouncedAt":"$TIME"`,
		"complaint": `"RecordType":"SpamComplaint","Type":"SpamComplaint","BouncedAt":"$TIME"`,
		"ignored":   `"RecordType":"Bounce","Type":"AutoResponder","BouncedAt":"$TIME"`,
	},
	mailevent.Resend: {
		"template":  `{"created_at":"$TIME",$KIND"email_id":"m1","to":["$TO"],"headers":[{"name":"x-delivery","value":"$ID"}]}}`,
		"queued":    `"type":"email.sent","data":{`,
		"delivered": `"type":"email.delivered","data":{`,
		"hard":      `"type":"email.bounced","data":{"bounce":{"type":"Permanent","subType":"General"},`,
		"soft":      `"type":"email.bounced","data":{"bounce":{"type":"Transient","subType":"General","diagnosticCode":["smtp; 550 4.4.7 expired"]},`,
		"complaint": `"type":"email.complained","data":{`,
		"ignored":   `"type":"email.bounced","data":{"bounce":{"type":"Transient","subType":"General","diagnosticCode":[null]},`,
	},
}

type request struct {
	header http.Header
	body   []byte
}

// mockProvider is a provider account with its own credentials, and a Receiver that accepts them.
type mockProvider struct {
	*Receiver
	sign func(event string) request
}

func (p *mockProvider) event(kind string, id notifier.DeliveryID, at time.Time) string {
	format := formats[p.provider]
	return strings.NewReplacer("$TO", enginetest.Address, "$ID", id.String(), "$TIME", at.Format(time.RFC3339), "$UNIX", fmt.Sprint(at.Unix())).
		Replace(strings.Replace(format["template"], "$KIND", format[kind], 1))
}

func newProvider(t *testing.T, name mailevent.Provider) *mockProvider {
	t.Helper()
	p := &mockProvider{}
	newSecret := func() string { return "whsec_" + base64.StdEncoding.EncodeToString([]byte(rand.Text())) }
	// Requests are signed with the second secret, as they are during a key rotation.
	cfg := Config{Provider: name, Secrets: []string{newSecret(), newSecret()}}
	var transport http.RoundTripper
	switch secret := cfg.Secrets[1]; name {
	case mailevent.SES:
		s := newMockSNS(t)
		cfg.Secrets, cfg.Topics, transport = nil, []string{s.topic}, s.transport
		p.sign = func(event string) request { return request{body: s.sign(map[string]string{"Message": event})} }
	case mailevent.SendGrid:
		var key *ecdsa.PrivateKey
		for i := range cfg.Secrets {
			key = must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
			cfg.Secrets[i] = base64.StdEncoding.EncodeToString(must(x509.MarshalPKIXPublicKey(key.Public())))
		}
		p.sign = func(event string) request {
			sum := sha256.Sum256([]byte("1600000000" + event))
			return request{http.Header{
				"X-Twilio-Email-Event-Webhook-Timestamp": {"1600000000"},
				"X-Twilio-Email-Event-Webhook-Signature": {base64.StdEncoding.EncodeToString(must(ecdsa.SignASN1(rand.Reader, key, sum[:])))},
			}, []byte(event)}
		}
	case mailevent.Mailgun:
		p.sign = func(event string) request {
			at, token, mac := fmt.Sprint(time.Now().Unix()), rand.Text(), hmac.New(sha256.New, []byte(secret))
			mac.Write([]byte(at + token))
			return request{body: fmt.Appendf(nil, `{"signature":{"timestamp":%q,"token":%q,"signature":"%x"},"event-data":%s}`, at, token, mac.Sum(nil), event)}
		}
	case mailevent.Postmark:
		p.sign = func(event string) request {
			return request{http.Header{"Authorization": {"Basic " + base64.StdEncoding.EncodeToString([]byte("postmark:"+secret))}}, []byte(event)}
		}
	case mailevent.Resend:
		p.sign = func(event string) request {
			now := time.Now()
			signature := must(must(webhooks.NewWebhook(secret)).Sign("msg_1", now, []byte(event)))
			return request{http.Header{"Svix-Id": {"msg_1"}, "Svix-Timestamp": {fmt.Sprint(now.Unix())}, "Svix-Signature": {signature}}, []byte(event)}
		}
	}
	r, errs := New(cfg, transport)
	if errs != nil {
		t.Fatal(errs)
	}
	p.Receiver = r
	return p
}

const snsURL = "https://sns.eu-west-1.amazonaws.com/"

// mockSNS is a fake Amazon SNS endpoint on loopback. Its transport sends every request there, whatever the URL.
type mockSNS struct {
	*httptest.Server
	topic     string
	transport *http.Transport
	// failWith is the HTTP status of all responses, unless it is zero.
	failWith, requests atomic.Int32
}

func newMockSNS(t *testing.T) *mockSNS {
	s := &mockSNS{topic: "arn:aws:sns:eu-west-1:123456789012:" + rand.Text()}
	s.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.requests.Add(1)
		if status := s.failWith.Load(); status != 0 {
			http.Redirect(w, r, "/moved", int(status))
			return
		}
		_ = pem.Encode(w, &pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	}))
	t.Cleanup(s.Close)
	s.transport = s.Client().Transport.(*http.Transport)
	s.transport.TLSClientConfig.ServerName = "example.com"
	s.transport.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, s.Listener.Addr().String())
	}
	return s
}

// sign returns a signed message in which fields override the defaults.
func (s *mockSNS) sign(fields map[string]string) []byte {
	m := map[string]string{"Type": "Notification", "MessageId": "e1", "TopicArn": s.topic, "Message": "text", "Timestamp": "2020-01-01T00:00:00.000Z",
		"SignatureVersion": "2", "SigningCertURL": snsURL + "SimpleNotificationService-0a1b.pem"}
	maps.Copy(m, fields)
	algorithm := crypto.SHA256
	if m["SignatureVersion"] == "1" {
		algorithm = crypto.SHA1
	}
	h := algorithm.New()
	for _, name := range slices.Sorted(maps.Keys(m)) {
		if !strings.HasPrefix(name, "Sign") {
			fmt.Fprintf(h, "%s\n%s\n", name, m[name])
		}
	}
	key := s.TLS.Certificates[0].PrivateKey.(crypto.Signer)
	m["Signature"] = base64.StdEncoding.EncodeToString(must(key.Sign(rand.Reader, h.Sum(nil), algorithm)))
	return must(json.Marshal(m))
}
