package config

import (
	"github.com/notifier/notifier/channels/sms"
	"github.com/notifier/notifier/internal/text/strictyaml"
)

// hasOnlyAPIKey reports whether a is a Twilio account without the auth token, which callbacks require.
func hasOnlyAPIKey(a sms.Config) bool { return a.APIKeySID != "" && a.AuthToken == "" }

// missingAuthTokens describes each account that has only an API key. These are notes rather than warnings, so that
// a team without access to the token can pass "check -strict".
func (c *Settings) missingAuthTokens() (notes []strictyaml.Problem) {
	for name, a := range c.Channels.SMS {
		if hasOnlyAPIKey(a) {
			notes = append(notes, c.doc.Problem(at("channels", "sms", name),
				"Twilio's callbacks, because sms.%s has no auth_token; its receipts and STOP replies are off", name))
		}
	}
	return notes
}
