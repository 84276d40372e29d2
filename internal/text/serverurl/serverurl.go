// Package serverurl parses server URLs with credentials, such as smtp://user:password@host:587 and
// postgres://user:password@host/database. [ParseHTTP] validates HTTP URLs, which have the standard syntax.
//
// Generated passwords are often inserted without escaping, so a password may contain any character.
// The credentials end at the first @ that is followed by a valid host, not at the first slash. %XX
// is decoded only if an encoder could have produced it: it stays literal for letters, digits, - . _,
// control characters and invalid UTF-8. Everything else, including +, is literal.
//
// Errors never quote the URL, because any part of it may be a misplaced password. At most, they name an option or a port.
package serverurl

import (
	"encoding/hex"
	"errors"
	"net/url"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// URL is a parsed and decoded server URL.
type URL struct {
	// Scheme is lowercase.
	Scheme string
	// User is nil if the URL has no credentials.
	User *url.Userinfo
	// Hosts holds each comma-separated host or host:port as written. A host may be empty.
	Hosts []string
	// Path has no leading slash.
	Path  string
	Query url.Values
}

const (
	host   = `(?:\[[0-9A-Za-z:.%]+\]|[^][\s:/?#@,%]*)(?::[0-9]*)?`
	hosts  = `(` + host + `(?:,` + host + `)*)`
	option = `[A-Za-z_][A-Za-z0-9_.]*=[^&]*`
)

var (
	// server is the pattern for the text after the credentials in a URL without a path or options.
	server = lazyregexp.New(`^` + hosts + `/?$`)
	// store is like server but also allows a path and options. An option may contain @. A path may not, because the
	// text before the @ is then read as part of the password.
	store = lazyregexp.New(`^` + hosts + `(?:/([^?#@]*))?(?:\?((?:` + option + `(?:&` + option + `)*)?))?$`)
)

var errForm = errors.New("cannot be parsed: expected a host and an optional numeric port after the last @")

// Parse reads the URL of a server that has no path and no options. It ignores surrounding spaces.
func Parse(raw string) (*URL, error) { return parse(strings.TrimSpace(raw), server) }

// ParseStore parses a database URL, which may have a path and options.
func ParseStore(raw string) (*URL, error) { return parse(raw, store) }

// parse tries form at the start of the authority and then after each @, and uses the first match.
func parse(raw string, form *lazyregexp.Regexp) (*URL, error) {
	scheme, rest, ok := strings.Cut(raw, "://")
	if !ok || scheme == "" {
		return nil, errors.New("is not a URL: expected scheme://user:password@host:port")
	}
	login, from := "", 0
	for {
		if m := form.FindStringSubmatch(rest[from:]); m != nil {
			u := &URL{Scheme: strings.ToLower(scheme), Hosts: strings.Split(m[1], ","), Query: url.Values{}}
			if from > 0 {
				u.User = parseUserinfo(login)
			}
			if len(m) > 2 {
				u.Path, u.Query = decodeEscapes(m[2]), parseOptions(m[3])
			}
			return u, nil
		}
		if name, found := findOptions(login, rest[from:]); found {
			if form == store {
				return nil, errStoreOptions
			}
			return nil, &OptionError{name}
		}
		at := strings.IndexByte(rest[from:], '@')
		if at < 0 {
			return nil, errForm
		}
		login = rest[:from+at]
		from += at + 1
	}
}

func parseUserinfo(s string) *url.Userinfo {
	name, password, has := strings.Cut(s, ":")
	if !has {
		return url.User(decodeEscapes(name))
	}
	return url.UserPassword(decodeEscapes(name), decodeEscapes(password))
}

func parseOptions(s string) url.Values {
	q := url.Values{}
	for pair := range strings.SplitSeq(s, "&") {
		if name, value, ok := strings.Cut(pair, "="); ok {
			q.Add(name, decodeEscapes(value))
		}
	}
	return q
}

// String returns the URL with standard escaping, as client libraries require.
func (u *URL) String() string {
	var b strings.Builder
	b.WriteString(u.Scheme + "://")
	if u.User != nil {
		b.WriteString(u.User.String() + "@")
	}
	b.WriteString(strings.Join(u.Hosts, ","))
	if u.Path != "" {
		b.WriteString((&url.URL{Path: "/" + u.Path}).EscapedPath())
	}
	if len(u.Query) > 0 {
		// pgx, like libpq, does not decode + as a space.
		b.WriteString("?" + strings.ReplaceAll(u.Query.Encode(), "+", "%20"))
	}
	return b.String()
}

// Encoded returns a database URL with standard escaping. An invalid URL is returned unchanged, for
// the caller's library to reject.
func Encoded(raw string) string {
	if u, err := ParseStore(raw); err == nil {
		return u.String()
	}
	return raw
}

// EqualExceptLogin reports whether two valid database URLs differ at most in their user and password, which may also
// be given as options.
func EqualExceptLogin(a, b string) bool {
	var rest [2]string
	for i, raw := range []string{a, b} {
		u, err := ParseStore(raw)
		if err != nil {
			return false
		}
		u.User = nil
		u.Query.Del("user")
		u.Query.Del("password")
		rest[i] = u.String()
	}
	return rest[0] == rest[1]
}

// escapes matches consecutive %XX escapes, because a non-ASCII character takes several.
var escapes = lazyregexp.New(`(?:%[0-9A-Fa-f]{2})+`)

// PortExists reports whether port is empty or between 1 and 65535. net/url accepts any number.
func PortExists(port string) bool {
	n, err := strconv.ParseUint(port, 10, 16)
	return port == "" || err == nil && n > 0
}

const escapeLength = len("%XX")

func decodeEscapes(s string) string {
	return escapes.ReplaceAllStringFunc(s, func(row string) string {
		bytes, err := hex.DecodeString(strings.ReplaceAll(row, "%", ""))
		if err != nil {
			return row
		}
		var made strings.Builder
		for at := 0; at < len(bytes); {
			c, size := utf8.DecodeRune(bytes[at:])
			if c == utf8.RuneError && size == 1 || unicode.IsControl(c) || isNeverEscaped(c) {
				made.WriteString(row[at*escapeLength : (at+size)*escapeLength])
			} else {
				made.WriteRune(c)
			}
			at += size
		}
		return made.String()
	})
}

// isNeverEscaped reports whether all encoders leave c unescaped. RFC 3986 also lists ~, but form encoders escape it.
func isNeverEscaped(c rune) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.ContainsRune("-._", c)
}
