package config

import (
	"cmp"
	"net/url"

	"github.com/notifier/notifier/internal/text/serverurl"
)

// adviseOnSMTPPorts warns about a tls setting that does not match a well-known port (RFC 8314 section 3.3).
func (c *checker) adviseOnSMTPPorts() {
	for name, account := range c.Channels.Email {
		u, err := serverurl.Parse(cmp.Or(account.Endpoint, account.SMTP))
		if err != nil || u.Scheme != "smtp" {
			continue
		}
		path := at("channels", "email", name, "tls")
		implicit := account.TLS == "implicit"
		switch port := (&url.URL{Host: u.Hosts[0]}).Port(); {
		case port == "465" && !implicit:
			c.addWarning(path, "a server on port 465 expects TLS from the start; set tls: implicit")
		case (port == "587" || port == "25") && implicit:
			c.addWarning(path, "a server on port %s does not start with TLS; set tls: starttls", port)
		}
	}
}
