package calls

import (
	"net/http"
	"slices"
	"strings"

	"github.com/notifier/notifier"
)

// CheckProxy is CheckForwarding for an HTTP request. It also rejects HTTP/1.0, which is the only sign of an nginx that
// is configured to add no header.
func (r *Keyring) CheckProxy(req *http.Request) error {
	if r.distrustsProxies() && !req.ProtoAtLeast(1, 1) {
		return &notifier.Error{Code: notifier.CodeForbidden,
			Message: "a server with public_url and no API keys rejects HTTP/1.0, which proxies use: configure api_keys, or connect directly with HTTP/1.1"}
	}
	return r.CheckForwarding(req.Header.Values)
}

// CheckForwarding rejects a request that a proxy may have forwarded from another host, if the server has a public URL
// and no API keys. The proxy that serves unsubscribe links and receipts would otherwise make every client look local.
// header returns the values of a request header, whose name is case-insensitive.
func (r *Keyring) CheckForwarding(header func(name string) []string) error {
	if !r.distrustsProxies() || !mayBeRemote(header) {
		return nil
	}
	return &notifier.Error{Code: notifier.CodeForbidden,
		Message: "a server with public_url and no API keys rejects requests that a proxy forwards: configure api_keys, or connect directly"}
}

func (r *Keyring) distrustsProxies() bool { return r.HasPublicURL && r.keys.Load().open }

// mayBeRemote reports whether a request has forwarding headers that name a client on another host, or no client at all.
func mayBeRemote(header func(name string) []string) bool {
	if clients := forwardedClients(header); len(clients) > 0 {
		return slices.ContainsFunc(clients, func(client string) bool { return !isLoopback(client) })
	}
	isPresent := func(name string) bool { return len(header(name)) > 0 }
	return slices.ContainsFunc([]string{"Forwarded", "Via", "X-Forwarded-Host", "X-Forwarded-Proto"}, isPresent)
}

// forwardedClients returns every client address in the forwarding headers. A client can add addresses to them, but
// cannot remove the one that the proxy adds.
func forwardedClients(header func(name string) []string) (clients []string) {
	for _, list := range slices.Concat(header("X-Forwarded-For"), header("X-Real-Ip")) {
		for client := range strings.SplitSeq(list, ",") {
			clients = append(clients, strings.TrimSpace(client))
		}
	}
	for _, list := range header("Forwarded") { // RFC 7239
		for pair := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' || r == ';' }) {
			if name, client, _ := strings.Cut(strings.TrimSpace(pair), "="); strings.EqualFold(name, "for") {
				clients = append(clients, strings.Trim(client, `"`))
			}
		}
	}
	return clients
}
