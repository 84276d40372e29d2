package request

import (
	"slices"
	"strings"
	"unicode"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/spelling"
	"github.com/notifier/notifier/policy"
)

// InferChannel returns a channel whose addresses have the same form as address.
func InferChannel(address string) notifier.Channel {
	switch {
	case strings.Contains(address, "://"):
		return notifier.ChannelWebhook
	case strings.Contains(address, "@"):
		return notifier.ChannelEmail
	case !strings.ContainsFunc(spelling.Number(address), unicode.IsLetter): // a number can start with "tel:"
		return notifier.ChannelSMS
	}
	return notifier.ChannelFCM // FCM's token syntax also accepts APNs tokens
}

// MayUse reports whether an address can belong to a channel. It does not distinguish between tokens and URLs.
func MayUse(ch notifier.Channel, address string) bool {
	distinct := []notifier.Channel{notifier.ChannelEmail, notifier.ChannelSMS}
	inferred := InferChannel(address)
	return inferred == ch || !slices.Contains(distinct, inferred) && !slices.Contains(distinct, ch)
}

// BlocksSecretType reports whether p has secret data, such as a login code, and s blocks it on at least one channel.
func BlocksSecretType(s *notifier.Suppression, p *policy.Policy) bool {
	if !hasSecretData(p) {
		return false
	}
	d := notifier.Delivery{
		Tenant: s.Tenant, Type: p.Type, Recipient: s.Recipient, Address: s.Address,
		Terms: notifier.Terms{IgnoreComplaints: p.IgnoreComplaints, IgnoreUnsubscribes: p.IgnoreUnsubscribes},
	}
	return slices.ContainsFunc(p.Channels, func(c policy.Channel) bool {
		d.Lane.Channel = c.Channel
		return s.Matches(&d) && (s.Recipient != "" || MayUse(c.Channel, s.Address.Value))
	})
}
