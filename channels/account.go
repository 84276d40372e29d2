package channels

import (
	"fmt"
	"time"

	"github.com/notifier/notifier/internal/provider/tunnel"
	"github.com/notifier/notifier/internal/text/serverurl"
)

// AccountConfig holds the settings common to accounts of every channel. File paths
// are opened as given; the caller resolves relative ones.
type AccountConfig struct {
	// Endpoint overrides the provider's address, for example with a simulator or a
	// proxy.
	Endpoint string `yaml:"endpoint"`
	// TrustEndpoint declares that Endpoint is the provider itself or a TCP proxy, so a
	// rejection proves that the message was not sent. An HTTP proxy, in contrast, can
	// forward a request and still return an error. Unless TrustEndpoint is set, such
	// errors count as unknown outcomes. The setting has no effect without Endpoint, or on
	// SMTP and webhook accounts.
	TrustEndpoint bool `yaml:"trust_endpoint"`
	// Proxy is the http or https URL of an outbound proxy, optionally with a user and
	// password. All of the account's HTTP requests are tunnelled through it with CONNECT.
	Proxy string `yaml:"proxy"`
	// CAFile holds PEM certificates that are trusted instead of the system's.
	CAFile string `yaml:"ca_file"`
	// AllowPrivate permits connections to non-public addresses, and connections
	// without TLS on channels that support them.
	AllowPrivate bool `yaml:"allow_private"`
	// MaxInFlight limits concurrent requests per process. Zero uses the dispatcher's
	// default.
	MaxInFlight int `yaml:"max_in_flight"`
	// MaxPerSecond is the rate limit across all processes. Nil means no limit.
	MaxPerSecond *float64 `yaml:"max_per_second"`
	// RetryBudget limits retries in proportion to new deliveries: 0.1 allows one retry per
	// ten first attempts. Nil means DefaultRetryBudget.
	RetryBudget *float64      `yaml:"retry_budget"`
	Breaker     BreakerConfig `yaml:"breaker"`
	// Failover is omitted from JSON, so that changing it does not count as a change of the connection settings.
	Failover FailoverConfig `yaml:"failover" json:"-"`
	// Tenants restricts the account to the listed tenants, and makes it their default. Nil means that all tenants share
	// the account. It is a pointer so that AccountConfig is comparable.
	Tenants *[]string `yaml:"tenants" json:"-"`
}

// BreakerConfig configures the circuit breaker, which suspends requests to a
// failing provider.
type BreakerConfig struct {
	// After is the number of consecutive failures that opens the breaker. Nil means
	// DefaultBreakerAfter, or 1 for an account with a backup.
	After *int `yaml:"after"`
	// Probe is the interval between trial deliveries while the breaker is open. Nil
	// means DefaultBreakerProbe.
	Probe *time.Duration `yaml:"probe"`
}

// Defaults for unset AccountConfig fields.
const (
	DefaultRetryBudget  = 0.1
	DefaultBreakerAfter = 5
	DefaultBreakerProbe = 10 * time.Second
)

// Limits enforced by Validate.
const (
	maxPerSecond    = 100_000
	minPerSecond    = 0.01
	maxBreakerAfter = 1000
	minBreakerProbe = 100 * time.Millisecond
	maxBreakerProbe = time.Hour
)

// PerSecond returns the account's rate limit in requests per second, or zero if there
// is no limit.
func (c AccountConfig) PerSecond() float64 {
	if c.MaxPerSecond == nil {
		return 0
	}
	return *c.MaxPerSecond
}

// Budget returns the allowed ratio of retries to first attempts, or the default ratio
// if none is configured.
func (c AccountConfig) Budget() float64 {
	if c.RetryBudget == nil {
		return DefaultRetryBudget
	}
	return *c.RetryBudget
}

// Terms returns the number of consecutive failures that opens the circuit breaker, and
// the interval between trial deliveries while it is open. Unset values are replaced by
// their defaults.
func (b BreakerConfig) Terms() (after int, probe time.Duration) {
	after, probe = DefaultBreakerAfter, DefaultBreakerProbe
	if b.After != nil {
		after = *b.After
	}
	if b.Probe != nil {
		probe = *b.Probe
	}
	return after, probe
}

// FieldError describes an invalid field in an account's configuration.
type FieldError struct {
	// Field is the field's path within the account: "secrets.default[1]".
	Field   string
	Message string
}

// Error returns the field and the message.
func (e *FieldError) Error() string { return e.Field + ": " + e.Message }

// FieldErrorf returns a FieldError for field with a formatted message.
func FieldErrorf(field, format string, args ...any) *FieldError {
	return &FieldError{Field: field, Message: fmt.Sprintf(format, args...)}
}

// Validate returns all errors in the common fields. It does not read files; each
// channel's New function does.
func (c AccountConfig) Validate() []*FieldError {
	var wrong []*FieldError
	if c.Proxy != "" {
		if _, err := tunnel.New(c.Proxy, nil); err != nil {
			wrong = append(wrong, FieldErrorf("proxy", "%v", err))
		}
	}
	if c.MaxInFlight < 0 {
		wrong = append(wrong, FieldErrorf("max_in_flight", "%d is negative: must be at least 1, or omitted for the default", c.MaxInFlight))
	}
	if r := c.MaxPerSecond; r != nil && !(*r >= minPerSecond && *r <= maxPerSecond) {
		wrong = append(wrong, FieldErrorf("max_per_second", "invalid rate limit %v: must be between %v and %d requests per second, or omitted for no limit", *r, minPerSecond, maxPerSecond))
	}
	if r := c.RetryBudget; r != nil && !(*r > 0 && *r <= 1) {
		wrong = append(wrong, FieldErrorf("retry_budget", "invalid ratio %v: must be greater than 0 and at most 1 (0.1 allows one retry per ten first attempts)", *r))
	}
	if n := c.Breaker.After; n != nil && (*n < 1 || *n > maxBreakerAfter) {
		wrong = append(wrong, FieldErrorf("breaker.after", "invalid attempt count %d: must be between 1 and %d", *n, maxBreakerAfter))
	}
	if d := c.Breaker.Probe; d != nil && (*d < minBreakerProbe || *d > maxBreakerProbe) {
		wrong = append(wrong, FieldErrorf("breaker.probe", "invalid interval %s: must be between %s and %s", *d, minBreakerProbe, maxBreakerProbe))
	}
	return wrong
}

// CheckEndpoint validates Endpoint as the base URL of an HTTP API. An http URL
// requires both allowPlain and AllowPrivate. The error omits the URL, which may
// contain a password.
func (c AccountConfig) CheckEndpoint(allowPlain bool) *FieldError {
	if c.Endpoint == "" {
		return nil
	}
	u, err := serverurl.ParseEndpoint(c.Endpoint)
	plain := err == nil && u.Scheme == "http"
	switch {
	case err != nil:
		return FieldErrorf("endpoint", "%v", err)
	case plain && !allowPlain:
		return FieldErrorf("endpoint", "must use https for this channel")
	case plain && !c.AllowPrivate:
		return FieldErrorf("endpoint", "must use https unless the account sets allow_private: true")
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return FieldErrorf("endpoint", "must not contain credentials, a query or a fragment: expected https://host:port/path")
	}
	return nil
}
