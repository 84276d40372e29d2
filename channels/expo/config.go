package expo

import (
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/adapter"
)

// Config configures an Expo account.
type Config struct {
	channels.AccountConfig `yaml:",inline"`

	// AccessToken is required if the Expo project has enhanced push security.
	AccessToken string `yaml:"access_token"`
}

// Validate returns all configuration errors.
func (c Config) Validate() []*channels.FieldError {
	wrong := adapter.ValidateAccount(c.AccountConfig, false, "the channel adds "+sendPath)
	if !adapter.IsVisibleASCII(c.AccessToken) {
		wrong = append(wrong, channels.FieldErrorf("access_token", "must be printable ASCII without spaces"))
	}
	return wrong
}
