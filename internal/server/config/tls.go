package config

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"

	"github.com/notifier/notifier/internal/text/keyfile"
	"github.com/notifier/notifier/internal/text/textfile"
)

// TLSFiles holds the "tls" settings for HTTP and gRPC.
type TLSFiles struct {
	CertFile string `yaml:"cert_file"`
	KeyFile  string `yaml:"key_file"`
	// ClientCAFile holds the CA certificates for mutual TLS. It is optional.
	ClientCAFile string `yaml:"client_ca_file"`
}

func (c *checker) checkTLS() {
	f := c.TLS
	switch {
	case f == TLSFiles{}:
	case f.CertFile == "":
		c.addError(at("tls", "cert_file"), "is required when other tls fields are set; use a PEM file with the server certificate and its intermediate certificates")
	case f.KeyFile == "":
		c.addError(at("tls", "key_file"), "is required with cert_file; use a PEM file with the certificate's private key")
	default:
		if _, err := f.loadKeyPair(); err != nil && !c.isSkipped("tls", "key_file") {
			c.addError(at("tls", "cert_file"), "%v", err)
		}
		if _, err := f.loadClientCAs(); err != nil {
			c.addError(at("tls", "client_ca_file"), "%v", err)
		}
	}
}

// loadClientCAs reads ClientCAFile. It returns nil if mutual TLS is not configured.
func (f TLSFiles) loadClientCAs() (*x509.CertPool, error) {
	if f.ClientCAFile == "" {
		return nil, nil
	}
	text, err := os.ReadFile(f.ClientCAFile)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(textfile.Unmarked(text)) {
		return nil, fmt.Errorf("%s contains no PEM certificate: it is %s", f.ClientCAFile, keyfile.Kind(text))
	}
	return pool, nil
}

func (f TLSFiles) loadKeyPair() (pair tls.Certificate, err error) {
	cert, err := os.ReadFile(f.CertFile)
	if err != nil {
		return pair, err
	}
	key, err := os.ReadFile(f.KeyFile)
	if err != nil {
		return pair, err
	}
	if pair, err = tls.X509KeyPair(textfile.Unmarked(cert), textfile.Unmarked(key)); err != nil {
		return pair, fmt.Errorf("%w (%s is %s, and %s is %s)", err, f.CertFile, keyfile.Kind(cert), f.KeyFile, keyfile.Kind(key))
	}
	return pair, nil
}

// Load reads the files and returns a configuration without ALPN protocols.
func (f TLSFiles) Load() (*tls.Config, error) {
	pair, err := f.loadKeyPair()
	if err != nil {
		return nil, fmt.Errorf("load server certificate: %w", err)
	}
	c := &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}
	if c.ClientCAs, err = f.loadClientCAs(); err != nil {
		return nil, fmt.Errorf("load client CA certificates: %w", err)
	}
	if c.ClientCAs != nil {
		c.ClientAuth = tls.RequireAndVerifyClientCert
	}
	return c, nil
}
