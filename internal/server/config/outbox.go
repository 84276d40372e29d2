package config

import (
	"time"

	"github.com/notifier/notifier/internal/relay"
	"github.com/notifier/notifier/internal/text/serverurl"
)

// Outbox configures the relay inside the server.
type Outbox struct {
	// Source is the URL of the application's database, or "" without an outbox.
	Source string `yaml:"source"`
	// Tenant is "" for calls.DefaultTenant.
	Tenant string `yaml:"tenant"`
	// Keep is the age at which accepted rows are deleted, or zero to keep them.
	Keep time.Duration `yaml:"keep"`
}

func (c *checker) checkOutbox() {
	if !c.doc.Has("outbox") {
		return
	}
	if c.Outbox.Source == "" {
		c.addError(at("outbox", "source"), "is required: set it to the URL of your application's database, or to file:PATH")
	} else if err := relay.CheckOutboxURL(c.Outbox.Source); err != nil {
		c.addError(at("outbox", "source"), "%v", err)
	}
	if c.Outbox.Keep <= 0 && c.doc.Has("outbox", "keep") {
		c.addError(at("outbox", "keep"), "must be positive, such as 168h; omit it to keep accepted rows")
	}
}

// checkHeartbeat omits the URL from its error, because it is a secret.
func (c *checker) checkHeartbeat() {
	if !c.doc.Has("heartbeat_url") {
		return
	}
	if _, err := serverurl.ParseHTTP(c.HeartbeatURL); err != nil {
		c.addError(at("heartbeat_url"), "must be an HTTP or HTTPS URL, such as https://heartbeat.example.com/CHECK-ID")
	}
}
