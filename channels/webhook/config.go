package webhook

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/text/serverurl"
)

// Config configures a webhook account.
type Config struct {
	channels.AccountConfig `yaml:",inline"`

	// Secrets maps names to lists of signing secrets ("whsec_" followed by base64). Each
	// webhook address selects a list by name or uses "default", which is required. A
	// request is signed with every secret in the list, so that old and new secrets can
	// overlap during rotation.
	//
	// A list named "GROUP/*" holds root secrets, which never sign. An unlisted name
	// "GROUP/ID" signs with the key HMAC-SHA256(root, tenant + "\n" + name) for each root.
	Secrets map[string][]string `yaml:"secrets"`

	// LookupURL is queried to find out whether a webhook with an unknown outcome arrived.
	// {id} in the URL is replaced by the value of the webhook-id header. An empty URL
	// disables lookups.
	LookupURL string `yaml:"lookup_url"`

	// FinalStatuses lists the 3xx and 4xx statuses that end a send-first delivery
	// without a retry, in addition to 410 and 413.
	FinalStatuses []int `yaml:"final_statuses"`

	// KeyWindow is how long all of this account's receivers remember a webhook-id or
	// Idempotency-Key and discard duplicates. It is required for the policy setting
	// "unknown: resend_keyed", which resends a webhook whose outcome is unknown.
	KeyWindow time.Duration `yaml:"key_window"`

	// Headers maps an origin, such as "https://api.example.com", to the headers that are added
	// to webhooks and lookups for that scheme, host and port.
	Headers map[string]map[string]string `yaml:"headers"`

	// SuccessBody is for receivers that report errors with a 2xx status. It is a JSON object
	// with one field, such as {"ok": true}. A response with another value of the same type in
	// that field is a rejection. Any other response has an unknown outcome. It is also the only way to detect
	// a firewall that blocks a request with a plain 200, as Imunify360 does.
	SuccessBody string `yaml:"success_body"`
}

// LooksUp reports whether the account has a URL for querying whether a webhook
// arrived.
func (c Config) LooksUp() bool { return c.LookupURL != "" }

// Validate returns all configuration errors. They never include secrets.
func (c Config) Validate() []*channels.FieldError {
	wrong := adapter.ValidateAccount(c.AccountConfig, true, "the path comes from each webhook URL")
	if e := c.validateLookupURL(); e != nil {
		wrong = append(wrong, e)
	}
	_, wrongHeaders := c.headersByOrigin()
	wrong = append(wrong, wrongHeaders...)
	if _, e := c.parseSuccessBody(); e != nil {
		wrong = append(wrong, e)
	}
	if c.KeyWindow < 0 {
		wrong = append(wrong, channels.FieldErrorf("key_window", "%s is negative: use the time for which receivers remember idempotency keys, such as 24h", c.KeyWindow))
	}
	for i, status := range c.FinalStatuses {
		if e := validateFinalStatus(fmt.Sprintf("final_statuses[%d]", i), status); e != nil {
			wrong = append(wrong, e)
		}
	}
	_, wrongSecrets := c.parseSecrets()
	return append(wrong, wrongSecrets...)
}

func (c Config) validateLookupURL() *channels.FieldError {
	if c.LookupURL == "" {
		return nil
	}
	u, err := serverurl.ParseHTTP(strings.ReplaceAll(c.LookupURL, idPlace, "id"))
	switch {
	case errors.Is(err, serverurl.ErrNotHTTP):
		return channels.FieldErrorf("lookup_url", "is not a URL: expected https://host/path/%s", idPlace)
	case err != nil:
		return channels.FieldErrorf("lookup_url", "%v", err)
	case !strings.Contains(c.LookupURL, idPlace):
		return channels.FieldErrorf("lookup_url", "has no ID placeholder: expected https://host/path/%s", idPlace)
	case u.User != nil || u.Fragment != "":
		return channels.FieldErrorf("lookup_url", "must not contain credentials or a fragment")
	case u.Scheme == "http" && !c.AllowPrivate:
		return channels.FieldErrorf("lookup_url", "must use https unless the account sets allow_private: true")
	}
	return nil
}
