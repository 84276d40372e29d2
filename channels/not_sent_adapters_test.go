package channels_test

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/apns"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/channels/expo"
	"github.com/notifier/notifier/channels/fcm"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/channels/sms"
	"github.com/notifier/notifier/channels/webhook"
	"github.com/notifier/notifier/channels/webpush"
)

// httpAdapter describes a provider for TestNotSent_NeedsProof.
type httpAdapter struct {
	name string
	// table is the file with the response table.
	table string
	// format is the provider's error body, with the placeholders CODE and TEXT. codes lists error codes that name no cause.
	format string
	codes  []string
	// retriesUnlisted is true if the adapter calls ClassifyUnlisted.
	retriesUnlisted bool

	kind    channels.Kind
	fields  map[string]any
	address notifier.Address
	open    func(channels.AccountConfig) (channels.Channel, error)
}

func httpAdapters(t *testing.T, files simulate.Files) []httpAdapter {
	browser, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	encode := base64.RawURLEncoding.EncodeToString
	browserKeys := notifier.PushKeys{P256dh: encode(browser.PublicKey().Bytes()), Auth: encode(make([]byte, 16))}
	push := map[string]any{"title": "Hello", "body": "Hello"}
	device := notifier.Address{Value: "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"}
	const secret = "the-api-key"
	return []httpAdapter{
		{
			name: "apns", table: "../internal/provider/apnsreply/apnsreply.go",
			format: `{"reason": "CODE"}`, codes: []string{"InternalServerError", "ServiceUnavailable"},
			kind: apns.Kind{}, fields: push, address: device,
			open: func(c channels.AccountConfig) (channels.Channel, error) {
				return apns.New(apns.Config{AccountConfig: c, KeyFile: files.APNsKeyFile, KeyID: files.APNsKeyID, TeamID: files.APNsTeamID,
					Topic: files.APNsTopic, Environment: "production"})
			},
		},
		{
			name: "fcm", table: "fcm/responses.go",
			format: `{"error": {"status": "CODE", "message": "TEXT",
				"details": [{"@type": "type.googleapis.com/google.firebase.fcm.v1.FcmError", "errorCode": "CODE"}]}}`,
			codes: []string{"INTERNAL", "UNAVAILABLE"},
			kind:  fcm.Kind{}, fields: push, address: device,
			open: func(c channels.AccountConfig) (channels.Channel, error) {
				return fcm.New(fcm.Config{AccountConfig: c, CredentialsFile: files.FCMCredentialsFile})
			},
		},
		{
			name: "webpush", table: "webpush/responses.go",
			format: `{"errno": CODE, "message": "TEXT"}`, codes: []string{"201", "202", "999"},
			kind: webpush.Kind{}, fields: push, address: notifier.Address{Value: "https://127.0.0.1/push", Keys: browserKeys},
			open: func(c channels.AccountConfig) (channels.Channel, error) {
				return webpush.New(webpush.Config{AccountConfig: c, VAPIDPrivateKey: files.VAPIDPrivateKey, Subject: "mailto:ops@example.com"})
			},
		},
		{
			name: "webhook", table: "webhook/responses.go",
			format: `{"error": "TEXT"}`, codes: []string{""},
			kind: webhook.Kind{}, fields: map[string]any{"body": push}, address: notifier.Address{Value: "https://127.0.0.1/hook"},
			open: func(c channels.AccountConfig) (channels.Channel, error) {
				return webhook.New(webhook.Config{AccountConfig: c, Secrets: map[string][]string{"default": {files.WebhookSecret}}})
			},
		},
		expoAdapter("expo", `{"errors": [{"code": "CODE", "message": "TEXT"}]}`, "INTERNAL_SERVER_ERROR", "API_ERROR"),
		expoAdapter("expo ticket", `{"data": [{"status": "error", "message": "TEXT", "details": {"error": "CODE"}}]}`, "ExpoError", "ProviderError"),
		emailAdapter(email.Config{Provider: "ses", Region: "eu-west-1", AWS: &email.AWSConfig{AccessKeyID: "AKIDEXAMPLE", SecretAccessKey: secret}},
			`{"__type": "CODE", "message": "TEXT"}`, "InternalFailure", "ServiceUnavailable"),
		emailAdapter(email.Config{Provider: "sendgrid", APIKey: secret}, `{"errors": [{"message": "TEXT"}]}`, ""),
		emailAdapter(email.Config{Provider: "mailgun", APIKey: secret, Domain: "example.com"}, `{"message": "TEXT"}`, ""),
		emailAdapter(email.Config{Provider: "postmark", APIKey: secret}, `{"ErrorCode": CODE, "Message": "TEXT"}`, "100", "101"),
		emailAdapter(email.Config{Provider: "resend", APIKey: secret}, `{"name": "CODE", "message": "TEXT"}`, "application_error", "internal_server_error"),
		smsAdapter(sms.Config{Provider: "twilio", AccountSID: files.TwilioAccountSID, AuthToken: files.TwilioAuthToken},
			`{"code": CODE, "message": "TEXT"}`, "20500", "20503"),
		smsAdapter(sms.Config{Provider: "vonage", Vars: &map[string]string{"key": secret, "secret": secret}},
			`{"messages": [{"status": "CODE", "error-text": "TEXT"}]}`, "5", "99"),
		smsAdapter(sms.Config{Provider: "telnyx", Vars: &map[string]string{"key": secret}},
			`{"errors": [{"code": "CODE", "title": "TEXT"}]}`, "10007", "99999"),
	}
}

func expoAdapter(name, format string, codes ...string) httpAdapter {
	return httpAdapter{
		name: name, table: "expo/responses.go", format: format, codes: codes,
		kind: expo.Kind{}, fields: map[string]any{"title": "Hello"}, address: notifier.Address{Value: "ExponentPushToken[xxxxxxxxxxxxxxxxxxxxxx]"},
		open: func(c channels.AccountConfig) (channels.Channel, error) {
			return expo.New(expo.Config{AccountConfig: c})
		},
	}
}

func emailAdapter(cfg email.Config, format string, codes ...string) httpAdapter {
	return httpAdapter{
		name: cfg.Provider, table: "email/" + cfg.Provider + ".go", format: format, codes: codes, retriesUnlisted: true,
		kind: email.Kind{}, fields: map[string]any{"subject": "Hello", "text": "Hello"}, address: notifier.Address{Value: "ann@example.com"},
		open: func(c channels.AccountConfig) (channels.Channel, error) {
			cfg.AccountConfig = c
			cfg.From = "shop@example.com"
			return email.New(cfg)
		},
	}
}

func smsAdapter(cfg sms.Config, format string, codes ...string) httpAdapter {
	a := httpAdapter{
		name: cfg.Provider, table: "sms/responses.go", format: format, codes: codes,
		kind: sms.Kind{}, fields: map[string]any{"text": "Hello"}, address: notifier.Address{Value: "+12025550123"},
		open: func(c channels.AccountConfig) (channels.Channel, error) {
			cfg.AccountConfig = c
			cfg.From = "+15005550006"
			return sms.New(cfg)
		},
	}
	if cfg.Provider != "twilio" {
		a.table = "sms/gateways/" + cfg.Provider + ".yaml"
		a.retriesUnlisted = true
	}
	return a
}
