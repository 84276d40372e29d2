package serverurl

import (
	"errors"
	"net/url"
	"strings"
	"testing"
)

func TestParseHTTP(t *testing.T) {
	t.Parallel()
	const valid, notHTTP, badPort = "valid", "not HTTP", "invalid port"
	classify := func(u *url.URL, err error) string {
		switch {
		case u == nil && errors.Is(err, ErrNotHTTP):
			return notHTTP
		case u != nil && err == nil:
			return valid
		case u != nil && strings.HasPrefix(err.Error(), "invalid port "+u.Port()):
			return badPort
		}
		return "inconsistent"
	}
	for _, tc := range []struct{ raw, want, wantEndpoint string }{
		{"https://example.com", valid, valid},
		{"HTTP://Example.com./a?b=c#d", valid, valid},
		{"https://user:secret@example.com:65535", valid, valid},
		{"https://example.com:", valid, valid},
		{"https://example.com:0443", valid, valid},
		{"http://[::1]:8080", valid, valid},
		{"http://my_service", valid, valid},
		{"https://bücher.example", valid, valid},
		{"http://:8080", notHTTP, valid},
		{"http://:0", notHTTP, badPort},
		{"https://:443", notHTTP, notHTTP},
		{"http://", notHTTP, notHTTP},
		{"", notHTTP, notHTTP},
		{"example.com:443", notHTTP, notHTTP},
		{"//example.com", notHTTP, notHTTP},
		{"https:example.com", notHTTP, notHTTP},
		{"https:///path", notHTTP, notHTTP},
		{"ftp://example.com", notHTTP, notHTTP},
		{"https://a b", notHTTP, notHTTP},
		{"https://user:secret/x@example.com", notHTTP, notHTTP},
		{"https://example.com:0", badPort, badPort},
		{"https://example.com:65536", badPort, badPort},
	} {
		if got := classify(ParseHTTP(tc.raw)); got != tc.want {
			t.Errorf("ParseHTTP(%q): got %s, want %s", tc.raw, got, tc.want)
		}
		if got := classify(ParseEndpoint(tc.raw)); got != tc.wantEndpoint {
			t.Errorf("ParseEndpoint(%q): got %s, want %s", tc.raw, got, tc.wantEndpoint)
		}
	}
}
