package service

import (
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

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
