package service

import (
	"crypto/tls"
	"log/slog"
	"os"
	"sync"

	"github.com/notifier/notifier/internal/server/config"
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
		c.files, c.read, c.current = next.files, next.read, next.current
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
// they are invalid or do not match.
func (c *certificates) latestConfig() *tls.Config {
	c.mu.Lock()
	defer c.mu.Unlock()
	states := statFiles(c.files)
	if states == c.read {
		return c.current
	}
	c.read = states
	latest, err := c.files.Load()
	if err != nil {
		c.log.Warn("TLS reload failed: keeping the previous certificates", slog.Any("error", err))
		return c.current
	}
	c.log.Info("TLS certificates reloaded")
	c.current = latest
	return latest
}
