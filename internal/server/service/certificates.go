package service

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/server/config"
)

const (
	// certificateRetry is how often files that failed to load are read again, even if they seem unchanged.
	certificateRetry = time.Second
	// expiryNotice is how long before its expiry a certificate is reported.
	expiryNotice = 14 * 24 * time.Hour
)

// certificates caches the TLS files. Each new connection checks them for changes, so that a
// certificate can be rotated without a restart.
type certificates struct {
	log *slog.Logger

	mu    sync.Mutex
	files config.TLSFiles
	// read is the state of the files at the last attempt to load them.
	read fileStates
	// current is the last configuration that loaded successfully.
	current *tls.Config
	// retryAt is zero unless the last attempt failed.
	retryAt time.Time
}

// fileStates holds each file's modification time and size. The size is needed because copying a
// certificate often preserves its time.
type fileStates [3][2]int64

func statFiles(f config.TLSFiles) (states fileStates) {
	for i, name := range []string{f.CertFile, f.KeyFile, f.ClientCAFile} {
		if info, err := os.Stat(name); err == nil {
			states[i] = [2]int64{info.ModTime().UnixNano(), info.Size()}
		}
	}
	return states
}

func readCertificates(f config.TLSFiles, log *slog.Logger) (*certificates, error) {
	c := &certificates{files: f, log: log, read: statFiles(f)}
	var err error
	c.current, err = f.Load()
	return c, err
}

// prepareReload reads the files even if their sizes and times are unchanged, and returns a function that
// activates them. c is nil if the server does not use TLS.
func (c *certificates) prepareReload(f config.TLSFiles) (commit func(), err error) {
	if c == nil {
		return func() {}, nil
	}
	next, err := readCertificates(f, c.log)
	if err != nil {
		return nil, err
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.files, c.read, c.current, c.retryAt = next.files, next.read, next.current, time.Time{}
	}, nil
}

// serverConfig returns the TLS configuration for one ALPN protocol.
func (c *certificates) serverConfig(protocol string) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{protocol},
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			latest := c.latestConfig().Clone()
			latest.NextProtos = []string{protocol}
			return latest, nil
		}}
}

// latestConfig reloads the files if they have changed. It keeps the previous configuration while
// they are unreadable, invalid or do not match.
func (c *certificates) latestConfig() *tls.Config {
	c.mu.Lock()
	defer c.mu.Unlock()
	states := statFiles(c.files)
	changed := states != c.read
	if !changed && (c.retryAt.IsZero() || time.Now().Before(c.retryAt)) {
		return c.current
	}
	c.read = states
	latest, err := c.files.Load()
	if err != nil {
		if changed {
			c.log.Warn("TLS reload failed: keeping the previous certificates", slog.Any("error", err))
		}
		c.retryAt = time.Now().Add(certificateRetry)
		return c.current
	}
	c.log.Info("TLS certificates reloaded")
	c.current, c.retryAt = latest, time.Time{}
	return latest
}

// expiry returns when the first certificate in the served chain expires.
func (c *certificates) expiry() (first time.Time) {
	for _, der := range c.latestConfig().Certificates[0].Certificate {
		if cert, err := x509.ParseCertificate(der); err == nil && (first.IsZero() || cert.NotAfter.Before(first)) {
			first = cert.NotAfter
		}
	}
	return first
}

// checkExpiry returns the kind of the certificate's problem, or nil. c is nil if the server does not use TLS.
func (c *certificates) checkExpiry() (kind *status.Kind, expiry time.Time) {
	if c == nil {
		return nil, expiry
	}
	expiry = c.expiry()
	switch left := time.Until(expiry); {
	case left < 0:
		kind = status.CertificateExpired
	case left < expiryNotice:
		kind = status.CertificateExpiring
	}
	return kind, expiry
}
