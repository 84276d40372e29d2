package spelling

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
)

var defaultPorts = map[string]string{"http": "80", "https": "443"}

// Origin returns a URL's normalized scheme, host and port, or "" if it has none. For example,
// HTTPS://Example.com./hook?a=b becomes https://example.com:443.
func Origin(s string) string {
	u, err := url.Parse(URL(s))
	if err != nil || u.Scheme == "" || u.Hostname() == "" {
		return ""
	}
	port := cmp.Or(u.Port(), defaultPorts[u.Scheme])
	if n, err := strconv.Atoi(port); err == nil {
		port = strconv.Itoa(n) // 0443 is port 443
	}
	return u.Scheme + "://" + net.JoinHostPort(normalizeHost(u.Hostname()), port)
}

func normalizeHost(s string) string {
	s = strings.TrimSuffix(strings.ToLower(s), ".")
	if !strings.ContainsRune(s, ':') {
		return s
	}
	if ip, err := netip.ParseAddr(s); err == nil {
		return ip.Unmap().String()
	}
	return s
}
