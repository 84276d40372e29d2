package sms

import (
	"net/url"
	"regexp"
	"strings"

	"github.com/notifier/notifier/channels"
)

const (
	twilio     = "twilio"
	twilioHost = "https://api.twilio.com"
	apiVersion = "/2010-04-01"
)

// Config configures a Twilio account with one sender.
type Config struct {
	channels.AccountConfig `yaml:",inline"`

	// Provider must be "twilio".
	Provider string `yaml:"provider"`
	// AccountSID and AuthToken are the credentials of an account or subaccount.
	// AuthToken also verifies status callbacks.
	AccountSID string `yaml:"account_sid"`
	AuthToken  string `yaml:"auth_token"`
	// From is the sender of each SMS: a phone number such as +15555550100, a short code
	// such as 12345, a name such as "Shop", or the ID of a Twilio messaging service (a
	// pool of numbers), which starts with MG.
	From string `yaml:"from"`

	// ReceiptURL is the public URL for status callbacks, without a query. The service
	// derives it from public_url. Empty disables callbacks.
	ReceiptURL string `yaml:"-"`
}

var (
	accountSID = regexp.MustCompile(`^AC[0-9a-fA-F]{32}$`)
	serviceSID = regexp.MustCompile(`^MG[0-9a-fA-F]{32}$`)
	shortCode  = regexp.MustCompile(`^[0-9]{3,8}$`)
	// alphaSender matches a sender name, such as "Shop", that is shown instead of a phone
	// number.
	// https://www.twilio.com/docs/messaging/api/alphasender-resource
	alphaSender = regexp.MustCompile(`^[A-Za-z0-9 +_&-]{1,11}$`)
	letter      = regexp.MustCompile(`[A-Za-z]`)
	authToken   = regexp.MustCompile(`^[!-~]{1,128}$`)
)

// LooksUp reports whether the provider can be queried to find out if a message was
// sent. That is always true for Twilio.
func (Config) LooksUp() bool { return true }

// Validate returns all configuration errors. They never include secrets.
func (c Config) Validate() []*channels.FieldError {
	wrong := c.AccountConfig.Validate()
	if e := c.CheckEndpoint(true); e != nil {
		wrong = append(wrong, e)
	}
	if u, err := url.Parse(c.Endpoint); err == nil && strings.Trim(u.Path, "/") != "" {
		wrong = append(wrong, channels.Wrong("endpoint", "must not contain a path: expected https://host:port"))
	}
	if c.Provider != twilio {
		wrong = append(wrong, channels.Wrong("provider", "unknown provider %q: must be twilio", c.Provider))
	}
	if !accountSID.MatchString(c.AccountSID) {
		wrong = append(wrong, channels.Wrong("account_sid", "invalid account SID %q: must be AC followed by 32 hexadecimal digits", c.AccountSID))
	}
	switch {
	case c.AuthToken == "":
		wrong = append(wrong, channels.Wrong("auth_token", "is required: the account's Auth Token"))
	case !authToken.MatchString(c.AuthToken):
		wrong = append(wrong, channels.Wrong("auth_token", "is too long or contains an invalid character: expected 32 hexadecimal digits"))
	}
	if !c.hasValidSender() {
		wrong = append(wrong, channels.Wrong("from", "invalid sender %q: must be a number such as +15555550100, a short code, a messaging service SID (MG and 32 hexadecimal digits), or up to 11 characters from A-Z, a-z, 0-9, space and + - _ &, including a letter", c.From))
	}
	return wrong
}

func (c Config) hasValidSender() bool {
	return number.MatchString(c.From) || shortCode.MatchString(c.From) || serviceSID.MatchString(c.From) ||
		alphaSender.MatchString(c.From) && letter.MatchString(c.From) && strings.TrimSpace(c.From) == c.From
}

// accountURL returns the account's API URL.
func (c Config) accountURL() string {
	host := twilioHost
	if c.Endpoint != "" {
		host = strings.TrimSuffix(c.Endpoint, "/")
	}
	return host + apiVersion + "/Accounts/" + c.AccountSID
}
