package webhook_test

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/channelstest"
	"github.com/notifier/notifier/channels/webhook"
)

func TestSender_SuccessResponses(t *testing.T) {
	t.Parallel()
	channelstest.TakesEveryYes(t, channelstest.Yes{
		Kind: webhook.Kind{}, Fields: map[string]any{"body": map[string]any{"event": "paid"}}, Status: 200, Body: `{"ok":true}`,
		Address: func(url string) notifier.Address { return notifier.Address{Value: url + "/hook"} },
		Open: func(t *testing.T, _ string) channels.Channel {
			sender, err := webhook.New(webhook.Config{AccountConfig: channels.AccountConfig{AllowPrivate: true},
				Secrets: map[string][]string{"default": {"whsec_cIkxFsHOitYjdBbQsKQHxw0/IhBoXzD/dxnPZJ0jBvA="}}})
			if err != nil {
				t.Fatal(err)
			}
			return sender
		},
	})
}
