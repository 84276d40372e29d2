package webpush_test

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/channelstest"
	"github.com/notifier/notifier/channels/webpush"
)

func TestSender_SuccessResponses(t *testing.T) {
	t.Parallel()
	browser, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	keys := notifier.PushKeys{P256dh: base64.RawURLEncoding.EncodeToString(browser.PublicKey().Bytes()), Auth: base64.RawURLEncoding.EncodeToString(make([]byte, 16))}
	channelstest.TakesEveryYes(t, channelstest.Yes{
		Kind: webpush.Kind{}, Fields: testFields(), Status: 201, Body: "created",
		Address: func(string) notifier.Address {
			return notifier.Address{Value: "https://push.example.com/send/1", Keys: keys}
		},
		Open: func(t *testing.T, url string) channels.Channel {
			return openWithConfig(t, webpush.Config{AccountConfig: channels.AccountConfig{Endpoint: url, AllowPrivate: true},
				VAPIDPrivateKey: "qiM4joFzQ1X4llAcU_RwTYyJKyvZzLztzj2s1NsYc4k", Subject: "mailto:ops@example.com"})
		},
	})
}
