package service

import (
	"crypto/tls"
	"log/slog"
	"os"
	"sync"

	"github.com/notifier/notifier/internal/server/config"
)

// certificates are the files of tls as they were read last. They are looked at with
// each new connection, so that a certificate is exchanged without a restart.
type certificates struct {
	log *slog.Logger

	mu    sync.Mutex
	files config.TLSFiles
	// read is what the files were like when they were read last, also in vain.
	read fileStates
	// current is what they were when they could last be used.
	current *tls.Config
}

// fileStates tell whether one of the files has changed: they hold when each was
// written, and its size. Certificates are often copied with the time that they had.
type fileStates [3][2]int64

func statesOf(f config.TLSFiles) (states fileStates) {
	for i, name := range []string{f.CertFile, f.KeyFile, f.ClientCAFile} {
		if info, err := os.Stat(name); err == nil {
			states[i] = [2]int64{info.ModTime().UnixNano(), info.Size()}
		}
	}
	return states
}

func readCertificates(f config.TLSFiles, log *slog.Logger) (*certificates, error) {
	c := &certificates{files: f, log: log, read: statesOf(f)}
	var err error
	c.current, err = f.Load()
	return c, err
}

// prepare reads the files even if their sizes and times are unchanged, and returns a function that
// activates them. c is nil if the server does not use TLS.
func (c *certificates) prepare(f config.TLSFiles) (commit func(), err error) {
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

// server is the configuration of a server that speaks one protocol.
func (c *certificates) server(protocol string) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{protocol},
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			latest := c.latest().Clone()
			latest.NextProtos = []string{protocol}
			return latest, nil
		}}
}

// latest reads files that have changed. Until they fit together, the old ones serve.
func (c *certificates) latest() *tls.Config {
	c.mu.Lock()
	defer c.mu.Unlock()
	states := statesOf(c.files)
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
