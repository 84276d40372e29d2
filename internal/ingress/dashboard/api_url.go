package dashboard

import (
	"net"
	"net/url"
	"strings"
)

// shellEscaper encodes the characters of a URL that a shell would interpret inside "${NAME:-URL}".
var shellEscaper = strings.NewReplacer("$", "%24", "'", "%27", "`", "%60", `"`, "%22", `\`, "%5C", "}", "%7D", "!", "%21")

// apiURL returns the base URL of this server's HTTP API, for a shell command. It is public_url, or else has the host by
// which the browser has reached the dashboard.
func (d *Dashboard) apiURL(v *request) string {
	if public := d.cfg.Inspector.Rules().PublicURL; public != "" {
		return shellEscaper.Replace(public)
	}
	u := url.URL{Scheme: "http", Host: v.Host}
	if d.cfg.APIPort != "" {
		u.Host = net.JoinHostPort(u.Hostname(), d.cfg.APIPort)
	}
	if d.cfg.TLS || d.cfg.APIPort == "" && v.Header.Get("X-Forwarded-Proto") == "https" {
		u.Scheme = "https"
	}
	return shellEscaper.Replace(u.String())
}
