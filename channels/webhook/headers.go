package webhook

import (
	"cmp"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/text/serverurl"
	"github.com/notifier/notifier/internal/text/spelling"
)

// reservedHeaders lists the headers that the sender or HTTP itself controls. A name that ends in "-" is a prefix.
var reservedHeaders = [...]string{"accept-encoding", "connection", "content-", "expect", "host", "idempotency-key", "keep-alive",
	"proxy-", "te", "trailer", "transfer-encoding", "upgrade", "webhook-", "x-attempt", "x-delivery", "x-idempotency-key"}

func isReservedHeader(name string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc(reservedHeaders[:], func(reserved string) bool {
		return name == reserved || strings.HasSuffix(reserved, "-") && strings.HasPrefix(name, reserved)
	})
}

// originOf returns the scheme, host and port of an http or https URL in canonical form.
func originOf(u *url.URL) string {
	port := "443"
	if u.Scheme == "http" {
		port = "80"
	}
	return u.Scheme + "://" + net.JoinHostPort(strings.ToLower(u.Hostname()), strings.TrimLeft(cmp.Or(u.Port(), port), "0"))
}

// headersByOrigin returns Headers keyed by canonical origin. Its errors quote neither a header's value nor a URL's
// path, because both can be secret.
func (c Config) headersByOrigin() (map[string]http.Header, []*channels.FieldError) {
	byOrigin := map[string]http.Header{}
	var wrong []*channels.FieldError
	fail := func(format string, args ...any) {
		wrong = append(wrong, channels.FieldErrorf("headers", format, args...))
	}
	for _, key := range slices.Sorted(maps.Keys(c.Headers)) {
		u, err := serverurl.ParseHTTP(spelling.URL(key))
		if errors.Is(err, serverurl.ErrNotHTTP) {
			fail("each key must be an origin, such as https://api.example.com, with its headers below it")
			continue
		}
		origin, shown := originOf(u), u.Scheme+"://"+u.Host
		switch {
		case u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" || strings.ContainsAny(u.Host, "*$"):
			fail("%s: an origin has only a scheme, a host and a port, without a path, credentials, wildcards or variables", shown)
		case err != nil:
			fail("%s: %v", shown, err)
		case u.Scheme == "http" && !c.AllowPrivate:
			fail("%s: must use https unless the account sets allow_private: true", shown)
		case byOrigin[origin] != nil:
			fail("%s: the origin is listed twice: merge its headers", shown)
		}
		header := http.Header{}
		for _, name := range slices.Sorted(maps.Keys(c.Headers[key])) {
			value := strings.TrimSpace(c.Headers[key][name])
			switch {
			case !httpguts.ValidHeaderFieldName(name):
				fail("%s: invalid header name: use letters, digits and hyphens, as in X-Api-Key", shown)
			case isReservedHeader(name):
				fail("%s: %s is reserved: remove it", shown, name)
			case header.Values(name) != nil:
				fail("%s: %s is listed twice: header names ignore case", shown, name)
			case value == "" || !httpguts.ValidHeaderFieldValue(value):
				fail("%s: the value of %s must be one line of text", shown, name)
			case strings.Contains(value, " file:"):
				fail(`%s: %s: "file:" must start the value: put all of it, including "Bearer", in the file`, shown, name)
			}
			header.Set(name, value)
		}
		byOrigin[origin] = header
	}
	return byOrigin, wrong
}

// identifySigner adds the tenant and the secrets' names, which the simulator needs to verify a derived signature. Only
// an account's endpoint gets them.
func (s *Sender) identifySigner(h http.Header, d *notifier.Delivery) {
	if s.via != nil && s.keys.listedKeys(d.Address.Secret) == nil {
		h.Set("X-Signed-As", url.Values{"tenant": {d.Tenant}, "names": {d.Address.Secret}}.Encode())
	}
}

// direct adds the headers of req's origin, and then points req at the account's endpoint, if any. The order matters:
// an endpoint serves every receiver, so its own origin must not select headers.
func (s *Sender) direct(req *http.Request) {
	maps.Copy(req.Header, s.headers[originOf(req.URL)])
	if s.via != nil {
		req.Host = req.URL.Host
		req.URL.Scheme, req.URL.Host = s.via.Scheme, s.via.Host
	}
}
