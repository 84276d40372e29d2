package mailhook

import (
	"crypto/ecdsa"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// sendGrid holds the verification keys of a signed event webhook.
type sendGrid []*ecdsa.PublicKey

// parseSendGridKey parses a public key in base64, as SendGrid displays it, or in PEM.
func parseSendGridKey(s string) (*ecdsa.PublicKey, error) {
	der, _ := base64.StdEncoding.DecodeString(s) // invalid input fails below
	if block, _ := pem.Decode([]byte(s)); block != nil {
		der = block.Bytes
	}
	parsed, err := x509.ParsePKIXPublicKey(der)
	key, ok := parsed.(*ecdsa.PublicKey)
	if err != nil || !ok {
		return nil, errors.New("must be the verification key of SendGrid's signed event webhook: an ECDSA public key in base64")
	}
	return key, nil
}

// verify accepts a signature of any age. Retries keep the original signature for a day, and
// a replayed event is only a duplicate.
func (keys sendGrid) verify(header http.Header, body []byte) error {
	const field = "X-Twilio-Email-Event-Webhook-Signature"
	signature, err := base64.StdEncoding.DecodeString(header.Get(field))
	if err != nil || len(signature) == 0 {
		return unauthenticatedError(field, "is missing or malformed: enable signature verification for the webhook in SendGrid")
	}
	h := sha256.New()
	h.Write([]byte(header.Get("X-Twilio-Email-Event-Webhook-Timestamp")))
	h.Write(body)
	for _, key := range keys {
		if ecdsa.VerifyASN1(key, h.Sum(nil), signature) {
			return nil
		}
	}
	return unauthenticatedError(field, "does not match any verification key in receipt_secrets")
}

const minSecretLength = 16

func validateSecret(s string) ([]byte, error) {
	if len(s) < minSecretLength {
		return nil, fmt.Errorf("must have at least %d characters", minSecretLength)
	}
	return []byte(s), nil
}

// postmark holds passwords for HTTP basic authentication. Postmark does not sign requests.
type postmark [][]byte

func (passwords postmark) verify(header http.Header, _ []byte) error {
	_, got, _ := (&http.Request{Header: header}).BasicAuth()
	for _, password := range passwords {
		if subtle.ConstantTimeCompare([]byte(got), password) == 1 {
			return nil
		}
	}
	return unauthenticatedError("Authorization", "must be basic authentication with a password from receipt_secrets")
}

// resend holds signing keys. Resend uses Standard Webhooks with Svix's header names.
type resend [][]byte

func (keys resend) verify(header http.Header, body []byte) error {
	err := channels.VerifyWebhook(keys, http.Header{
		channels.HeaderWebhookID:        header.Values("Svix-Id"),
		channels.HeaderWebhookTimestamp: header.Values("Svix-Timestamp"),
		channels.HeaderWebhookSignature: header.Values("Svix-Signature"),
	}, body, time.Now())
	if e, ok := errors.AsType[*notifier.Error](err); ok {
		e.Field = strings.Replace(e.Field, "Webhook", "Svix", 1)
	}
	return err
}
