package config

import (
	"net/url"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// warnPrivateEndpoints warns about private endpoints without allow_private, to which every request
// would be blocked. It is not an error, because the other accounts still work.
func (c *checker) warnPrivateEndpoints(path []any, ch notifier.Channel, name string, a *channels.AccountConfig) {
	if a.AllowPrivate || ch == notifier.ChannelEmail && strings.HasPrefix(a.Endpoint, "smtp") { // SMTP servers may be private
		return
	}
	called := map[string]string{"endpoint": a.Endpoint}
	if ch == notifier.ChannelWebhook {
		called["lookup_url"] = c.Channels.Webhook[name].LookupURL
	}
	for field, address := range called {
		if u, err := url.Parse(address); err == nil && channels.NeverPublic(u.Hostname()) {
			c.addWarning(appendPath(path, field), "%s is a private address, so requests to it are blocked; to allow them, set allow_private: true on this account", u.Host)
		}
	}
}
