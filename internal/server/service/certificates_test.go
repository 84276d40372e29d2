package service

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/server/config"
)

// Replaced files take effect as soon as they are valid.
func TestCertificates_Rotation(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	pair := server.TLS.Certificates[0]
	der, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	files := config.TLSFiles{CertFile: filepath.Join(dir, "cert.pem"), KeyFile: filepath.Join(dir, "key.pem")}
	write := func(name string, text []byte) {
		t.Helper()
		if err := os.WriteFile(name, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]})
	write(files.CertFile, cert)
	write(files.KeyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))

	c, err := readCertificates(files, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	first := c.latestConfig()
	write(files.CertFile, cert[:len(cert)/2])
	if c.latestConfig() != first {
		t.Error("half a certificate is in use")
	}
	write(files.CertFile, append(cert, '\n'))
	if c.latestConfig() == first {
		t.Error("the new files are not in use")
	}

	files.CertFile = filepath.Join(dir, "chain.pem")
	write(files.CertFile, append(cert, cert...))
	commit, err := c.prepareReload(files)
	if err != nil {
		t.Fatal(err)
	}
	before := len(c.latestConfig().Certificates[0].Certificate)
	commit()
	if after := len(c.latestConfig().Certificates[0].Certificate); before != 1 || after != 2 {
		t.Errorf("got a chain of %d before the reload and %d after it, want 1 and 2", before, after)
	}
}

const day = 24 * time.Hour

// writeChain writes a key, and a certificate for each lifetime.
func writeChain(t *testing.T, files config.TLSFiles, lifetimes ...time.Duration) {
	t.Helper()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	var chain []byte
	for _, lifetime := range lifetimes {
		template := &x509.Certificate{NotBefore: time.Now(), NotAfter: time.Now().Add(lifetime)}
		der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		if err != nil {
			t.Fatal(err)
		}
		chain = append(chain, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string][]byte{files.CertFile: chain, files.KeyFile: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})} {
		if err := os.WriteFile(name, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// The earliest expiry in the chain is reported until a renewal loads. The renewed key becomes usable without
// a change of its size or time, as after a chmod.
func TestCertificates_ExpiryAndRenewal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		files := config.TLSFiles{CertFile: filepath.Join(dir, "cert.pem"), KeyFile: filepath.Join(dir, "key.pem")}
		writeChain(t, files, 90*day, 15*day)
		var log strings.Builder
		c, err := readCertificates(files, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		wantAfter := func(wait time.Duration, want *status.Kind) {
			t.Helper()
			time.Sleep(wait)
			if got, expiry := c.checkExpiry(); got != want {
				t.Errorf("got %v with %v left, want %v", got, time.Until(expiry), want)
			}
		}
		wantAfter(day, nil)
		wantAfter(time.Second, status.CertificateExpiring)
		wantAfter(14*day, status.CertificateExpired)

		writeChain(t, files, 90*day)
		key, err := os.ReadFile(files.KeyFile)
		if err != nil {
			t.Fatal(err)
		}
		replaceKey := func(text []byte) {
			t.Helper()
			if err := errors.Join(os.WriteFile(files.KeyFile, text, 0o600), os.Chtimes(files.KeyFile, time.Time{}, time.Unix(1, 0))); err != nil {
				t.Fatal(err)
			}
		}
		replaceKey(bytes.ToLower(key))
		wantAfter(0, status.CertificateExpired)
		wantAfter(certificateRetry, status.CertificateExpired)
		replaceKey(key)
		wantAfter(certificateRetry, nil)
		if n := strings.Count(log.String(), "TLS reload failed"); n != 1 {
			t.Errorf("got %d warnings, want 1", n)
		}
	})
}

// net/http responds to plain HTTP on a TLS port only if no wrapper hides the TLS connection from it.
func TestTLSPort_RespondsToPlainHTTP(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	files := config.TLSFiles{CertFile: filepath.Join(dir, "cert.pem"), KeyFile: filepath.Join(dir, "key.pem")}
	writeChain(t, files, 90*day)
	log := slog.New(slog.DiscardHandler)
	certificates, err := readCertificates(files, log)
	if err != nil {
		t.Fatal(err)
	}
	server, port, err := openHTTP("http", "127.0.0.1:0", http.NotFoundHandler(), certificates, log)
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = server.Serve(port) }()
	defer server.Close()

	c, err := client.New(client.Config{URL: "http://" + port.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.Events(t.Context(), "")
	if want := `400 Bad Request: "Client sent an HTTP request to an HTTPS server."`; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}
