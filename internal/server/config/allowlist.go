package config

import "github.com/notifier/notifier/internal/engine/allowlist"

// only parses the allowlist.
func (c *checker) only() {
	for i, pattern := range c.Only {
		entry, err := allowlist.Parse(pattern)
		if err != nil {
			c.bad(at("only", i), "invalid pattern %q: %v", pattern, err)
		}
		c.Allowlist = append(c.Allowlist, entry)
	}
}
