package config

import (
	"time"

	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/text/timestamp"
)

// checkRetention validates the retention periods. SQLite has no default, so that an upgrade
// deletes nothing.
func (c *checker) checkRetention(shared bool) {
	c.RecordsKept = c.retentionPeriod("records", c.Retention.Records, 24*time.Hour, "2160h")
	c.ContentKept = c.retentionPeriod("content", c.Retention.Content, time.Hour, "168h")
	if shared && c.RecordsKept == 0 {
		c.RecordsKept = postgres.DefaultRetention
	}
	if !isEmpty(c.SealKeys) {
		c.addError(at("seal_keys"), "notifier does not encrypt stored content; remove this setting, keep the ledger on encrypted storage and set retention.content")
	}
}

// retentionPeriod returns 0 if the value is empty or invalid.
func (c *checker) retentionPeriod(name, value string, least time.Duration, example string) time.Duration {
	d, err := timestamp.ParseDuration(value)
	if value != "" && (err != nil || d < least) {
		c.addError(at("retention", name), "invalid retention period %q: must be a duration of at least %.0fh, such as %s", value, least.Hours(), example)
		return 0
	}
	return d
}
