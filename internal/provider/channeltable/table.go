// Package channeltable describes each channel for policies, templates, the APIs and the command
// line. The code that sends is under channels/.
//
// To add a channel, add a constant to the root package, a row here, a package under channels/ and a
// line in internal/server/config/channels.go. Tests compare the rows with notifier.proto and
// openapi.json.
package channeltable

import (
	"strings"
	"time"

	"github.com/notifier/notifier"
)

// Row describes one channel: its timeout, address fields and template fields.
type Row struct {
	// SendTimeout is the default timeout of a provider call. A call that times out has an unknown
	// outcome.
	SendTimeout time.Duration
	// ShowsRepeats is true if the recipient sees every duplicate. Such channels retry unknown
	// outcomes less often.
	ShowsRepeats bool
	Address      Address
	// Push is true for push channels, which fall back to push.yaml if they have no template of
	// their own.
	Push     bool
	Template Template
}

// Rows holds one row per channel. It must not be modified.
var Rows = map[notifier.Channel]Row{
	notifier.ChannelAPNs: {
		SendTimeout: 20 * time.Second, // includes the wait for a free HTTP/2 stream
		Address:     Address{Value: "token", MaxBytes: 512, Also: []AddressField{FieldRegisteredAt, FieldAccount}},
		Push:        true,
		Template:    PushTemplate,
	},
	notifier.ChannelFCM: {
		// FCM may take 15 s to respond, and a shorter timeout causes duplicates.
		// https://github.com/firebase/firebase-admin-node/issues/1947
		SendTimeout: 30 * time.Second,
		Address:     Address{Value: "token", MaxBytes: MaxAddress, Also: []AddressField{FieldRegisteredAt, FieldAccount}},
		Push:        true,
		Template:    PushTemplate,
	},
	notifier.ChannelWebPush: {
		SendTimeout: 20 * time.Second,
		Address: Address{Value: "endpoint", MaxBytes: 2048,
			Also: []AddressField{FieldKeys, FieldExpirationTime, FieldRegisteredAt, FieldAccount}},
		Push:     true,
		Template: PushTemplate,
	},
	notifier.ChannelEmail: {
		// This allows ten minutes for the server to confirm the complete email (RFC 5321 section 4.5.3.2.6). A shorter
		// timeout causes duplicates (RFC 1047).
		SendTimeout:  12 * time.Minute,
		ShowsRepeats: true,
		Address:      Address{Value: "address", MaxBytes: 320, Also: []AddressField{FieldName, FieldRole}},
		Template: Template{
			Fields: []TemplateField{{"subject", HoldsLine}, {"text", HoldsText}, {"html", HoldsPage}, {"from", HoldsMailbox}, {"reply_to", HoldsMailbox},
				HeadersField, {"html_file", HoldsSetting}, {"html_layout", HoldsSetting}, {"text_layout", HoldsSetting}, LocaleField},
			Needs: [][]string{{"subject"}, {"text", "html"}},
		},
	},
	notifier.ChannelSMS: {
		// The SMS provider queues requests when it is busy. A shorter timeout causes unknown outcomes, each of which
		// may become a duplicate.
		SendTimeout:  30 * time.Second,
		ShowsRepeats: true,
		Address:      Address{Value: "number", MaxBytes: 64, Also: []AddressField{FieldRegisteredAt, FieldAccount}},
		Template:     Template{Fields: []TemplateField{{"text", HoldsText}, LocaleField}, Needs: [][]string{{"text"}}},
	},
	notifier.ChannelWebhook: {
		// This is the longest timeout that Standard Webhooks recommends, to allow for slow receivers.
		SendTimeout: 30 * time.Second,
		Address:     Address{Value: "url", MaxBytes: 2048, Also: []AddressField{FieldSecret}},
		Template:    Template{Fields: []TemplateField{{"body", HoldsAnything}, LocaleField}, Needs: [][]string{{"body"}}},
	},
}

// Names lists the channels for an error message, in the order of the documentation.
func Names() string {
	names := make([]string, len(notifier.Channels))
	for i, ch := range notifier.Channels {
		names[i] = string(ch)
	}
	return strings.Join(names, ", ")
}
