// Package channeltable has one row for each channel: what policies, templates, the
// doors and the command line have to know of it. What a channel does when it sends is
// in its folder under channels/.
//
// A new channel is a constant in the root package, a row here, its folder under
// channels/ and a line in internal/server/config/channels.go. The tests hold the rows to what
// notifier.proto and openapi.json say of the same channels.
package channeltable

import (
	"strings"
	"time"

	"github.com/notifier/notifier"
)

// Row is one channel.
type Row struct {
	// SendTimeout is how long one call to the provider may take, unless a policy says
	// otherwise. A call that is cut short has an unknown outcome.
	SendTimeout time.Duration
	// ShowsRepeats says that a person sees each repeat as one more message. Such a
	// channel repeats less often what may have been sent.
	ShowsRepeats bool
	// Address is how requests write an address.
	Address Address
	// Push says that the channel shows a push. Where it has no template of its own, it
	// uses push.yaml.
	Push bool
	// Template is what the channel's template may say.
	Template Template
}

// Rows is the table. Nobody writes to it.
var Rows = map[notifier.Channel]Row{
	notifier.ChannelAPNs: {
		SendTimeout: 20 * time.Second, // the wait for a stream included
		Address:     Address{Value: "token", MaxBytes: 512, Also: []AddressField{FieldRegisteredAt, FieldAccount}},
		Push:        true,
		Template:    PushTemplate,
	},
	notifier.ChannelFCM: {
		// Twice the 15 s that FCM may take for an answer of its own; a client that gives
		// up sooner makes repeats.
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
		// Leaves ten minutes for the reply to the final dot (RFC 5321 section 4.5.3.2.6). A
		// client that gives up before makes duplicates (RFC 1047).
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
		// Leaves room for an API that queues when it is busy. A shorter one makes unknown
		// outcomes, and each of those may be a second message.
		SendTimeout:  30 * time.Second,
		ShowsRepeats: true,
		Address:      Address{Value: "number", MaxBytes: 64, Also: []AddressField{FieldRegisteredAt, FieldAccount}},
		Template:     Template{Fields: []TemplateField{{"text", HoldsText}, LocaleField}, Needs: [][]string{{"text"}}},
	},
	notifier.ChannelWebhook: {
		// The longer end of what Standard Webhooks advises. A shorter one makes unknown
		// outcomes of slow receivers.
		SendTimeout: 30 * time.Second,
		Address:     Address{Value: "url", MaxBytes: 2048, Also: []AddressField{FieldSecret}},
		Template:    Template{Fields: []TemplateField{{"body", HoldsAnything}, LocaleField}, Needs: [][]string{{"body"}}},
	},
}

// Names lists the channels for people, in the order in which they are documented.
func Names() string {
	names := make([]string, len(notifier.Channels))
	for i, ch := range notifier.Channels {
		names[i] = string(ch)
	}
	return strings.Join(names, ", ")
}
