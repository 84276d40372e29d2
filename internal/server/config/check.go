package config

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/text/serverurl"
	"github.com/notifier/notifier/ledger/postgres"
	"github.com/notifier/notifier/redisaudit"
	"github.com/notifier/notifier/redisscript"
	"github.com/notifier/notifier/strictyaml"
)

// accountName is what an account may be called: it is a metric's label.
var accountName = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,63}$`)

// checker gathers what is wrong with the values of a configuration.
type checker struct {
	*Settings
	problems []strictyaml.Problem
}

// bad reports a value, unless the reader has reported it and left it out.
func (c *checker) bad(path []any, format string, args ...any) {
	if c.doc.Unread(path...) {
		return
	}
	c.problems = append(c.problems, c.doc.Problem(path, "%s: %s", strictyaml.Path(path...), fmt.Sprintf(format, args...)))
}

func at(path ...any) []any { return path }

// check returns what is wrong with the values.
func (c *Settings) check() []strictyaml.Problem {
	k := &checker{Settings: c}
	k.listen()
	k.tls()
	k.publicURL()
	k.regions()
	k.stores()
	k.log()
	k.accounts()
	k.keys()
	k.tenants()
	k.only()
	return k.problems
}

func empty(v any) bool {
	r := reflect.ValueOf(v)
	switch r.Kind() {
	case reflect.Invalid:
		return true
	case reflect.String, reflect.Slice, reflect.Map:
		return r.Len() == 0
	default:
		return false
	}
}

func (c *checker) listen() {
	taken := map[string]string{}
	for _, l := range []struct{ name, address string }{{"http", c.Listen.HTTP}, {"grpc", c.Listen.GRPC}, {"admin", c.Listen.Admin}} {
		if l.address == "" && l.name != "http" {
			continue
		}
		c.address(l.name, l.address)
		if _, port, _ := net.SplitHostPort(l.address); port != "0" && taken[l.address] != "" {
			c.bad(at("listen", l.name), "%s is already used by listen.%s; choose another port", l.address, taken[l.address])
		}
		taken[l.address] = l.name
	}
}

// address checks what one of the listeners listens on.
func (c *checker) address(listener, value string) {
	path := at("listen", listener)
	host, port, err := net.SplitHostPort(value)
	if n, bad := strconv.ParseUint(port, 10, 16); err != nil || bad != nil || n > 65535 {
		c.bad(path, "invalid listen address %q: must be host:port, such as 127.0.0.1:8080", value)
		return
	}
	switch {
	case len(c.APIKeys) > 0 || loopback(host):
	case c.reloading:
		// Failing the reload would keep the removed API keys valid.
		c.problems = append(c.problems, c.doc.Warning(path, "%s: %s is not a loopback address and api_keys is empty; add an API key, or the next start will fail", strictyaml.Path(path...), value))
	default:
		c.bad(path, "%s is not a loopback address and api_keys is empty; add an API key or listen on 127.0.0.1", value)
	}
}

// maxPublicURL leaves room in a header's line for the longest link.
const maxPublicURL = 200

// publicURL is where providers and mail readers reach this installation. What
// they are given is this with a path of ours behind it.
func (c *checker) publicURL() {
	if c.PublicURL == "" {
		return
	}
	u, err := url.Parse(c.PublicURL)
	switch {
	case err != nil || u.Hostname() == "" || u.User != nil || u.RawQuery != "" || u.ForceQuery || strings.Contains(c.PublicURL, "#"),
		u.Scheme != "https" && !(u.Scheme == "http" && loopback(u.Hostname())):
		c.bad(at("public_url"), "invalid public URL: must be https://host with an optional path, such as https://notify.example.com")
		return
	// 0 is written by who has the listener take a free port.
	case u.Port() != "0" && !serverurl.PortExists(u.Port()):
		c.bad(at("public_url"), "invalid port %s: must be between 1 and 65535", u.Port())
		return
	case u.String() != c.PublicURL || len(c.PublicURL) > maxPublicURL:
		// It stands in the headers of mails, where nobody escapes it.
		c.bad(at("public_url"), "must be an encoded URL of at most %d ASCII bytes; use Punycode (xn--…) for the host and escape other characters as %%xx", maxPublicURL)
		return
	}
	c.PublicURL = strings.TrimRight(c.PublicURL, "/")
	c.Channels.reportTo(c.PublicURL)
}

// loopback reports whether a host can be reached from this machine only.
func loopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.Unmap().IsLoopback()
}

// stores checks ledger and claims. Their values may hold passwords and are not shown.
func (c *checker) stores() {
	// Without the slashes the driver would take it for words: host=… password=…
	scheme, _, _ := strings.Cut(c.Ledger, "://")
	shared := scheme == "postgres" || scheme == "postgresql"
	switch {
	case c.LedgerFile != "":
	case shared:
		if err := postgres.CheckURL(c.Ledger); err != nil {
			c.bad(at("ledger"), "%v", err)
		}
	default:
		c.bad(at("ledger"), "invalid ledger URL: must be sqlite:PATH, such as sqlite:notifier.db, or postgres://user:password@host/database")
	}
	c.claims(shared)
	c.acceptedSettings(shared)
	c.retention(shared)
	for _, f := range []struct{ name, value string }{{"policies", c.PoliciesDir}, {"templates", c.TemplatesDir}} {
		if f.value == "" {
			c.bad(at(f.name), "must be a directory path, such as %s", f.name)
		}
	}
}

// claims checks the store of claims and caps: nodes that share a ledger share
// it, and a process that has its ledger to itself keeps them in memory.
func (c *checker) claims(shared bool) {
	scheme, _, _ := strings.Cut(c.Claims, ":")
	memory, inRedis := c.Claims == "memory", strings.HasPrefix(scheme, "redis")
	switch {
	case memory && shared:
		c.bad(at("claims"), "a Postgres ledger requires Redis so that all nodes share claims; replace memory with a URL such as redis://host:6379/0")
	case inRedis && c.LedgerFile != "":
		c.bad(at("claims"), "Redis requires a Postgres ledger; with SQLite, set claims: memory")
	case inRedis:
		client, err := redisscript.Open(c.Claims)
		if err != nil {
			c.bad(at("claims"), "%v", err)
			return
		}
		_ = client.Close() // it holds no connection yet
	case !memory:
		c.bad(at("claims"), "invalid claim store: must be memory or, with Postgres, a redis://, rediss://, redis+sentinel:// or redis+cluster:// URL")
	}
}

// acceptedSettings checks the names of settings that are accepted as they are.
func (c *checker) acceptedSettings(shared bool) {
	if len(c.AcceptedSettings) > 0 && !shared {
		c.bad(at("accepted_settings"), "applies only to Postgres and Redis, which this configuration does not use; remove this setting")
		return
	}
	allowed := slices.Concat(postgres.Settings(), redisaudit.Settings())
	for i, name := range c.AcceptedSettings {
		if !slices.Contains(allowed, name) {
			c.bad(at("accepted_settings", i), "unsupported setting %q; allowed: %s", name, strings.Join(allowed, ", "))
		}
	}
}

// accounts checks every account, and opens it, which finds key files that
// cannot be used. Nothing is sent by that.
func (c *checker) accounts() {
	for _, ch := range c.Channels.All() {
		for _, name := range ch.AccountNames() {
			path := at("channels", string(ch.Kind.Channel()), name)
			if !accountName.MatchString(name) {
				c.bad(path, "invalid account name: must be 1 to 64 characters from a-z, 0-9, - and _, starting with a letter or digit")
			}
			a := ch.Accounts[name]
			wrong := a.Validate()
			// Zero stands for the default: only the file tells whether it was written.
			if a.Common.MaxInFlight == 0 && c.doc.Has(join(path, "max_in_flight")...) {
				wrong = append(wrong, channels.Wrong("max_in_flight", "must be at least 1; omit it to use the default"))
			}
			for _, e := range wrong {
				c.bad(append(path, fieldPath(e.Field)...), "%s", e.Message)
			}
			if len(wrong) > 0 {
				continue
			}
			for _, e := range a.Doubts() {
				field := slices.Concat(path, fieldPath(e.Field))
				c.problems = append(c.problems, c.doc.Warning(field, "%s: %s", strictyaml.Path(field...), e.Message))
			}
			c.unreachable(path, ch.Kind.Channel(), name, &a.Common)
			opened, err := a.Open()
			if err != nil {
				c.bad(path, "%v", err)
				continue
			}
			// It was opened to see whether it can be; it holds no connection yet.
			_ = opened.Close()
		}
	}
}

func (c *checker) keys() {
	names, hashes := map[string]bool{}, map[string]bool{}
	for i, k := range c.APIKeys {
		c.rejectNullList(at("api_keys", i, "types"), "message type")
		for _, err := range k.Problems() {
			path := at("api_keys", i)
			message := err.Error()
			if e, ok := err.(*notifier.Error); ok {
				path, message = append(path, fieldPath(e.Field)...), e.Message
			}
			c.bad(path, "%s", message)
		}
		if k.Name != "" && names[k.Name] {
			c.bad(at("api_keys", i, "name"), "duplicate API key name %q: names must be unique", k.Name)
		}
		hash := strings.ToLower(k.SHA256) // hex is read in either case
		if hash != "" && hashes[hash] {
			c.bad(at("api_keys", i, "sha256"), "duplicate API key: another entry has the same hash")
		}
		names[k.Name], hashes[hash] = true, true
	}
}

var pathStep = regexp.MustCompile(`\[(\d+)\]|[^.\[\]]+`)

// fieldPath turns "secrets.default[1]" into the steps of a path.
func fieldPath(field string) []any {
	var path []any
	for _, m := range pathStep.FindAllStringSubmatch(field, -1) {
		if n, err := strconv.Atoi(m[1]); m[1] != "" && err == nil {
			path = append(path, n)
			continue
		}
		path = append(path, m[0])
	}
	return path
}
