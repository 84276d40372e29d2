package redisscript

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
)

// nodeDialer opens TLS connections to the nodes of a Cluster or Sentinel deployment.
//
// Nodes usually announce IP addresses, while the certificate of a managed service lists only its
// host name. A certificate at an announced address is therefore also accepted if it is valid for a
// host name in the URL.
type nodeDialer struct {
	config *tls.Config
	// seeds holds the addresses in the URL.
	seeds []string
}

func (d nodeDialer) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: ioTimeout}, Config: d.config}
	if host, isIP := hostOf(addr); isIP && !slices.Contains(d.seeds, addr) {
		dialer.Config = d.config.Clone()
		dialer.Config.InsecureSkipVerify = true // VerifyConnection replaces the default check, which takes only one name
		dialer.Config.VerifyConnection = func(s tls.ConnectionState) error { return d.verifyAnnounced(host, s.PeerCertificates) }
	}
	return dialer.DialContext(ctx, network, addr)
}

// verifyAnnounced verifies the certificate chain of the node at ip.
func (d nodeDialer) verifyAnnounced(ip string, chain []*x509.Certificate) error {
	leaf := chain[0] // crypto/tls rejects a server without a certificate
	options := x509.VerifyOptions{DNSName: ip, Roots: d.config.RootCAs, Intermediates: x509.NewCertPool()}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	for _, seed := range d.seeds {
		if name, isIP := hostOf(seed); !isIP && leaf.VerifyHostname(name) == nil {
			options.DNSName = name
		}
	}
	if _, err := leaf.Verify(options); err != nil {
		return fmt.Errorf("the node at %s needs a trusted certificate for that address or for a host name in the URL: %w", ip, err)
	}
	return nil
}

// hostOf returns the host of a host:port address, or "" if the address is malformed.
func hostOf(addr string) (host string, isIP bool) {
	host, _, _ = net.SplitHostPort(addr)
	return host, net.ParseIP(host) != nil
}
