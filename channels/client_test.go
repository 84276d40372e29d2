package channels

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func newCAPEM(t *testing.T, name string) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	is := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}}
	der, err := x509.CreateCertificate(rand.Reader, is, is, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// Every certificate in a bundle is trusted, even the first one after a byte-order mark.
func TestAccountConfig_TLSOfABundleAsSaved(t *testing.T) {
	t.Parallel()
	bundle := newCAPEM(t, "one") + newCAPEM(t, "two")
	want := x509.NewCertPool()
	if !want.AppendCertsFromPEM([]byte(bundle)) {
		t.Fatal("no certificate was made")
	}
	for name, text := range map[string]string{
		"plain": bundle, "byte-order mark": "\ufeff" + bundle, "Windows": "\ufeff" + strings.ReplaceAll(bundle, "\n", "\r\n"),
		"a comment that is not UTF-8": "# Autorit\xe9\n" + bundle,
	} {
		file := filepath.Join(t.TempDir(), "ca.pem")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := AccountConfig{CAFile: file}.TLS()
		if err != nil || !got.RootCAs.Equal(want) {
			t.Errorf("%s: got %v, want both authorities", name, err)
		}
	}
}
