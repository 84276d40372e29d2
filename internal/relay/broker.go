package relay

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/text/keyfile"
	"github.com/notifier/notifier/internal/text/serverurl"
	"github.com/notifier/notifier/internal/text/textfile"
)

// Headers of NATS messages and Kafka records. The last three describe a dead letter.
// A dead letter that would exceed the broker's size limit has omittedHeader and no body, so it can
// be retried only from the original record. A crash can duplicate a dead letter.
const (
	keyHeader     = "Idempotency-Key"
	errorHeader   = "Notifier-Error"
	originHeader  = "Notifier-Origin"
	omittedHeader = "Notifier-Body-Omitted"
)

// A broker source stops reading new records while this many wait for a retry. An existing
// NATS consumer has its own limit, MaxAckPending. The byte limit applies to Kafka, whose
// records wait in the relay's memory.
const (
	maxWaiting      = 10_000
	maxWaitingBytes = 64 << 20
)

const (
	// deadLetterTimeout limits the time to write the dead letters of one batch.
	deadLetterTimeout = 5 * time.Second
	// deadLetterRetry is the delay for a record that could not be dead-lettered.
	deadLetterRetry = 10 * time.Second
)

// errDeadLetter matches a failure to write a dead letter. Valid records are not affected,
// so the relay neither pauses nor reports that it is unhealthy.
var errDeadLetter = errors.New("dead-letter")

func deadLetterError(r *record, destination string, err error) error {
	return fmt.Errorf("%w %s to %s: %w", errDeadLetter, r.origin, destination, err)
}

// checkBrokerURL validates the parts of a URL that NATS and Kafka share. path describes
// the URL's path, and options lists the broker's own options.
func checkBrokerURL(u *serverurl.URL, path string, options ...string) error {
	for _, host := range u.Hosts {
		if h := (url.URL{Host: host}); h.Hostname() == "" || !serverurl.PortExists(h.Port()) {
			return invalidURL("each server needs a host, and its port must be between 1 and 65535")
		}
	}
	if u.Path == "" || strings.Contains(u.Path, "/") {
		return invalidURL("expected %s://HOST:PORT/%s", u.Scheme, path)
	}
	options = append(options, "dead_letter", "tls", "ca_file", "cert_file", "key_file")
	for name, values := range u.Query {
		if !slices.Contains(options, name) {
			return invalidURL("unknown option %q; allowed: %s", name, strings.Join(options, ", "))
		}
		if len(values) > 1 || values[0] == "" {
			return invalidURL("option %s must have exactly one value", name)
		}
	}
	return nil
}

// brokerTLS returns the TLS settings in a URL's options, or nil for plain TCP.
func brokerTLS(options url.Values) (*tls.Config, error) {
	mode, ca, cert, key := options.Get("tls"), options.Get("ca_file"), options.Get("cert_file"), options.Get("key_file")
	switch hasFiles := ca != "" || cert != ""; {
	case mode != "" && mode != "true" && mode != "false":
		return nil, invalidURL("tls must be true or false")
	case (cert == "") != (key == ""):
		return nil, invalidURL("cert_file and key_file must be used together")
	case mode == "false" && hasFiles:
		return nil, invalidURL("tls=false cannot be combined with ca_file or cert_file")
	case mode != "true" && !hasFiles:
		return nil, nil
	}
	cfg := &tls.Config{MinVersion: tls.VersionTLS12}
	if ca != "" {
		pem, err := keyfile.Read(ca)
		if err != nil {
			return nil, fmt.Errorf("ca_file: %w", err)
		}
		if cfg.RootCAs = x509.NewCertPool(); !cfg.RootCAs.AppendCertsFromPEM(textfile.Unmarked(pem)) {
			return nil, fmt.Errorf("ca_file: %s must contain PEM certificates; found %s", ca, keyfile.Kind(pem))
		}
	}
	if cert != "" {
		if _, err := loadKeyPair(cert, key); err != nil {
			return nil, err
		}
		// Reading the files for each connection picks up renewed certificates.
		cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return loadKeyPair(cert, key) }
	}
	return cfg, nil
}

func loadKeyPair(certFile, keyFile string) (*tls.Certificate, error) {
	cert, err := keyfile.Read(certFile)
	if err != nil {
		return nil, fmt.Errorf("cert_file: %w", err)
	}
	key, err := keyfile.Read(keyFile)
	if err != nil {
		return nil, fmt.Errorf("key_file: %w", err)
	}
	pair, err := tls.X509KeyPair(textfile.Unmarked(cert), textfile.Unmarked(key))
	if err != nil {
		return nil, fmt.Errorf("cert_file %s and key_file %s: %w", certFile, keyFile, err)
	}
	return &pair, nil
}
