package serverurl

import (
	"errors"
	"fmt"
	"net/url"
)

// ErrNotHTTP is the error for text that is not an http or https URL with a host.
var ErrNotHTTP = errors.New("is not a URL: expected https://host:port/path")

// ParseHTTP parses an http or https URL, which must have a host and, if it has a port, a valid one. Callers decide
// whether to allow plain http, credentials, a query or a fragment.
//
// The error is ErrNotHTTP, or describes the port. In the second case, the URL is returned too.
func ParseHTTP(raw string) (*url.URL, error) {
	u, err := ParseEndpoint(raw)
	if u != nil && u.Hostname() == "" {
		return nil, ErrNotHTTP
	}
	return u, err
}

// ParseEndpoint is like ParseHTTP, for a server that the operator selects and only this program connects to. It also
// accepts http://:8080, which net.Dial takes for this machine. https needs a host to verify the certificate.
func ParseEndpoint(raw string) (*url.URL, error) {
	u, err := url.Parse(raw)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" {
		return nil, ErrNotHTTP
	}
	isLocal := u.Scheme == "http" && u.Port() != ""
	if u.Hostname() == "" && !isLocal {
		return nil, ErrNotHTTP
	}
	if !PortExists(u.Port()) {
		return u, fmt.Errorf("invalid port %s: must be between 1 and 65535", u.Port())
	}
	return u, nil
}
