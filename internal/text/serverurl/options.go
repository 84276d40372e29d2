package serverurl

import (
	"errors"
	"fmt"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

const questionMarkHint = "if the ? is part of the password, write it as %3F"

var errStoreOptions = errors.New("has invalid options: expected ?name=value&name=value; " + questionMarkHint)

// OptionError is the error of [Parse] for a URL with options.
type OptionError struct {
	name string // the first option, or "" if it may well be part of a password
}

func (e *OptionError) Error() string {
	if e.name == "" {
		return "takes no options: remove the ? and everything after it; " + questionMarkHint
	}
	return fmt.Sprintf("takes no options: remove ?%s and everything after it; %s", e.name, questionMarkHint)
}

var (
	// withOptions captures the hosts and the name of the first option, which other tools allow to have no value.
	withOptions = lazyregexp.New(`^` + hosts + `(?:/[^?#@]*)?\?&?([A-Za-z_][][\w.-]*)(?:&[\w.-]*)*(?:=|$)`)
	// qualifiedHost matches the start of a list of hosts whose first is a domain name, an IP address or localhost.
	qualifiedHost = lazyregexp.New(`(?i)^(?:(?:[\w-]+\.)+[a-z]{2,}\.?|\d+(?:\.\d+){3}|\[.*:.*\]|localhost)(?::\d|,|$)`)
	endsInPort    = lazyregexp.New(`:\d+/?$`)
	// addressOption matches an option that is named like one whose value is an email address.
	addressOption = lazyregexp.New(`(?i)[?&][][\w.-]*(?:from|mail|sender|reply|user|address)[][\w.-]*=[^&]*@`)
)

// findOptions reports whether rest, the text after login and its @, is a host with options. If an option contains an @,
// rest could also be the end of a password and then the host. Reading options that way would send the password to
// another server, so rest counts as a password only if its start does not resemble a server.
//
// name is the first option, if it is safe to print.
func findOptions(login, rest string) (name string, found bool) {
	m := withOptions.FindStringSubmatch(rest)
	if m == nil {
		return "", false
	}
	qualified := qualifiedHost.MatchString(m[1])
	hasPort := endsInPort.MatchString(m[1])
	switch {
	case !strings.Contains(rest, "@"):
		if !qualified && !hasPort {
			return "", true
		}
		found = true
	case addressOption.MatchString(rest):
		found = true
	case hasPort && strings.Contains(login, ":"): // without an earlier password, host:port could be user:password
		found = true
	default:
		found = qualified && !endsInPort.MatchString(rest) // an email address has no port
	}
	return m[2], found
}
