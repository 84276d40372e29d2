package sms_test

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/channelstest"
	"github.com/notifier/notifier/channels/sms"
)

func TestSender_SuccessResponses(t *testing.T) {
	t.Parallel()
	for name, body := range map[string]string{
		"as Twilio writes it": `{"sid":"SM0123456789abcdef0123456789abcdef","status":"queued","error_code":null,"num_segments":"1"}`,
		"with fields of ours": `{"status":201,"code":"queued","sid":["SM1"],"more":{"a":[1,2.5e3]}}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			channelstest.TakesEveryYes(t, channelstest.Yes{
				Kind: sms.Kind{}, Fields: map[string]any{"text": "Hello"}, Status: 201, Body: body,
				Address: func(string) notifier.Address { return notifier.Address{Value: "+15555550123"} },
				Open: func(t *testing.T, url string) channels.Channel {
					return openWithConfig(t, sms.Config{AccountConfig: channels.AccountConfig{Endpoint: url, AllowPrivate: true}, Provider: "twilio",
						AccountSID: "AC00000000000000000000000000000001", AuthToken: "00000000000000000000000000000001", From: "+15005550006"})
				},
			})
		})
	}
}
