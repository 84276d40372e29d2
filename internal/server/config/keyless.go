package config

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/serverurl"
)

// AllowKeylessVariable is the environment variable that, with the value 1, lets a server run without API keys.
const AllowKeylessVariable = "NOTIFIER_ALLOW_KEYLESS"

// RequireAPIKey adds an error to the Problems of a project that has no API key, unless it needs none. Listening only on
// loopback is no protection, because no test of a request can tell a proxy or tunnel on this host from a local client.
func (p *Project) RequireAPIKey(getenv func(string) string) {
	isReported := p.Source == "" || p.unread || p.invalidKeys
	if len(p.APIKeys) > 0 || isReported {
		return
	}
	p.keyless = strings.TrimSpace(getenv(AllowKeylessVariable)) == "1" || p.isSimulated()
	if p.keyless {
		return
	}
	file, _ := p.KeyList()
	p.Problems = append(p.Problems, p.doc.Problem(at("api_keys"), `api_keys: the server needs an API key; `+
		`run "notifier keys new -name app -scopes send,read,operate,events,export%s", give that key to your applications, `+
		`and add its entry under api_keys in %s; or, only if no proxy or tunnel can reach the server, set %s=1 in its environment`,
		p.configFlag(), file, AllowKeylessVariable))
}

// isSimulated reports whether the project has the simulator's settings beside its configuration, and sends only to this
// host. Neither is enough: a simulated project can be given a real account, and a local SMTP relay is a real one.
func (c *Settings) isSimulated() bool {
	if _, err := os.Stat(filepath.Join(filepath.Dir(c.Source), "simulate.json")); err != nil {
		return false
	}
	for _, ch := range c.Channels.All() {
		for name, a := range ch.Accounts {
			address := a.Common.Endpoint
			if address == "" && ch.Kind.Channel() == notifier.ChannelEmail {
				address = c.Channels.Email[name].SMTP
			}
			if !isLoopbackURL(address) {
				return false
			}
		}
	}
	return true
}

func isLoopbackURL(address string) bool {
	u, err := serverurl.Parse(address)
	return err == nil && len(u.Hosts) == 1 && isLoopback((&url.URL{Host: u.Hosts[0]}).Hostname())
}
