package apns

import (
	"crypto/elliptic"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/sideshow/apns2"
	"github.com/sideshow/apns2/token"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/text/keyfile"
	"github.com/notifier/notifier/internal/text/textfile"
)

// Apple runs separate APNs environments for production and development (sandbox). A
// device token is valid in only one of them.
const (
	production = "production"
	sandbox    = "sandbox"
)

// Config configures an APNs account for one app and environment.
type Config struct {
	channels.AccountConfig `yaml:",inline"`

	// KeyFile is the .p8 file of the authentication key.
	KeyFile string `yaml:"key_file"`
	// Key replaces KeyFile with the file's content, which may be in base64 or have escaped line breaks.
	Key    string `yaml:"key"`
	KeyID  string `yaml:"key_id"`
	TeamID string `yaml:"team_id"`
	// Topic is the app's bundle ID, optionally with a suffix such as .voip that selects a push type.
	Topic string `yaml:"topic"`
	// TopicIsBundleID declares that Topic has no suffix, even if it ends like one.
	TopicIsBundleID bool `yaml:"topic_is_bundle_id"`
	// Environment is production or sandbox.
	Environment string `yaml:"environment"`
}

// Validate returns all configuration errors. It does not read files.
func (c Config) Validate() []*channels.FieldError {
	wrong := adapter.ValidateAccount(c.AccountConfig, false, "")
	switch {
	case c.KeyFile == "" && c.Key == "":
		wrong = append(wrong, channels.FieldErrorf("key_file", "is required: set key_file to the path of the AuthKey .p8 file, or key to its content"))
	case c.KeyFile != "" && c.Key != "":
		wrong = append(wrong, channels.FieldErrorf("key", "cannot be combined with key_file"))
	}
	// Apple's IDs for signing keys and for developer accounts (teams) have ten characters.
	// https://developer.apple.com/documentation/usernotifications/establishing-a-token-based-connection-to-apns
	id := regexp.MustCompile(`^[A-Z0-9]{10}$`)
	if !id.MatchString(c.KeyID) {
		wrong = append(wrong, channels.FieldErrorf("key_id", "invalid key ID %q: must be 10 characters from A-Z and 0-9", c.KeyID))
	}
	if !id.MatchString(c.TeamID) {
		wrong = append(wrong, channels.FieldErrorf("team_id", "invalid team ID %q: must be 10 characters from A-Z and 0-9", c.TeamID))
	}
	if e := c.checkTopic(); e != nil {
		wrong = append(wrong, e)
	}
	if c.Environment != production && c.Environment != sandbox {
		wrong = append(wrong, channels.FieldErrorf("environment", "invalid environment %q: must be production or sandbox", c.Environment))
	}
	return wrong
}

func (c Config) baseURL() string {
	switch {
	case c.Endpoint != "":
		return strings.TrimSuffix(c.Endpoint, "/")
	case c.Environment == sandbox:
		return apns2.HostDevelopment
	default:
		return apns2.HostProduction
	}
}

// loadKey loads the authentication key. Errors never include the key.
func (c Config) loadKey() (*token.Token, error) {
	if c.Key != "" {
		text := keyfile.Decode(c.Key)
		key, ok := c.parseKey(text)
		if !ok {
			return nil, fmt.Errorf("key is %s; expected the content of an APNs .p8 file (for a path, use key_file)", keyfile.Kind(text))
		}
		return key, nil
	}
	text, err := os.ReadFile(c.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("read the key file %q: %w", c.KeyFile, err)
	}
	key, ok := c.parseKey(textfile.Unmarked(text))
	if !ok {
		return nil, fmt.Errorf("read the key file %q: the file is %s; expected an APNs .p8 key", c.KeyFile, keyfile.Kind(text))
	}
	return key, nil
}

func (c Config) parseKey(text []byte) (_ *token.Token, ok bool) {
	key, err := token.AuthKeyFromBytes(text)
	if err != nil || key.Curve != elliptic.P256() {
		return nil, false
	}
	return &token.Token{AuthKey: key, KeyID: c.KeyID, TeamID: c.TeamID}, true
}
