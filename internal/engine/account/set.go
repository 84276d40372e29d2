package account

import "github.com/notifier/notifier"

// Key identifies a provider account. Names are unique within a channel.
type Key struct {
	Channel notifier.Channel
	Name    string
}

// KeyOf returns the key of the account that sends a lane's deliveries.
func KeyOf(lane notifier.Lane) Key { return Key{lane.Channel, lane.Account} }

// String formats the key as "channel.name", for example "sms.main".
func (k Key) String() string { return string(k.Channel) + "." + k.Name }

// Set returns the configured accounts. The map is an immutable snapshot, and a later one has all of its accounts.
type Set func() map[Key]*Account

// HasManyOrigins reports whether a channel's addresses are URLs, so that one account
// calls many independent servers rather than a single provider.
func HasManyOrigins(ch notifier.Channel) bool {
	return ch == notifier.ChannelWebhook || ch == notifier.ChannelWebPush
}
