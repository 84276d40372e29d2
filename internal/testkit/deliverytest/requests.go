package deliverytest

import (
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier"
)

// NewRequest returns a request of the given type, with a push token that is derived from its idempotency key.
func NewRequest(typ, key string) notifier.Request {
	return notifier.Request{
		Tenant: "default", Key: key, Type: typ, Recipient: "u_1",
		To:   map[notifier.Channel][]notifier.Address{notifier.ChannelAPNs: {{Value: "token-of-" + key}}},
		Data: map[string]any{"n": key},
	}
}

// NumberedKey returns the idempotency key of the ith request.
func NumberedKey(i int) string { return "k-" + strconv.Itoa(i) }

// EffectKey returns the key under which the only delivery of a request is claimed.
func EffectKey(key string) string {
	return notifier.EffectKey("default", key, notifier.ChannelAPNs, "token-of-"+key)
}

// RequestTo returns a request for one address with the given registration time.
func RequestTo(typ, key, address string, registered time.Time) notifier.Request {
	r := NewRequest(typ, key)
	r.To[notifier.ChannelAPNs] = []notifier.Address{{Value: address, RegisteredAt: registered}}
	return r
}

// NoteRequest returns a request with a push and an email address.
func NoteRequest(key string) notifier.Request {
	req := NewRequest("note", key)
	req.To[notifier.ChannelEmail] = []notifier.Address{{Value: "ann@example.com"}}
	return req
}

// NoteTo returns a request for a new recipient with the given email addresses and phone numbers.
func NoteTo(key string, addresses ...string) notifier.Request {
	req := NewRequest("note", key)
	req.Recipient, req.To = key, map[notifier.Channel][]notifier.Address{}
	for _, a := range addresses {
		ch := notifier.ChannelSMS
		if strings.Contains(a, "@") {
			ch = notifier.ChannelEmail
		}
		req.To[ch] = append(req.To[ch], notifier.Address{Value: a})
	}
	return req
}

// PairMessage returns a request with an email address and a phone number, for a ProviderPair.
func PairMessage(typ, key string) notifier.Request {
	req := NewRequest(typ, key)
	req.To = map[notifier.Channel][]notifier.Address{notifier.ChannelEmail: {{Value: key + "@example.com"}}, notifier.ChannelSMS: {{Value: "+15555550100"}}}
	return req
}
