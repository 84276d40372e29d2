package keyfile

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"strings"
	"testing"
)

func TestKind(t *testing.T) {
	t.Parallel()
	ec, err := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	certificate, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{SerialNumber: big.NewInt(1)}, &x509.Certificate{}, ec.Public(), ec)
	if err != nil {
		t.Fatal(err)
	}
	private := pkcs8(t, ec)
	for _, test := range []struct{ name, src, want string }{
		{"a curve", encodePEM("PRIVATE KEY", private), "an EC key on the curve P-384"},
		{"after a byte-order mark", "\ufeff" + encodePEM("PRIVATE KEY", private), "an EC key on the curve P-384"},
		{"another key", encodePEM("PRIVATE KEY", pkcs8(t, ed25519.NewKeyFromSeed(make([]byte, 32)))), "an Ed25519 key"},
		{"not what it says", encodePEM("PRIVATE KEY", []byte("x")), "a malformed private key"},
		{"SEC 1", encodePEM("EC PRIVATE KEY", private), "an EC key in OpenSSL format"},
		{"PKCS #1", encodePEM("RSA PRIVATE KEY", private), "an RSA key"},
		{"passphrase", encodePEM("ENCRYPTED PRIVATE KEY", private), "a private key with a passphrase"},
		{"public", encodePEM("PUBLIC KEY", private), "a public key"},
		{"certificate", encodePEM("CERTIFICATE", certificate), "a certificate"},
		{"request", encodePEM("CERTIFICATE REQUEST", certificate), "a certificate signing request"},
		{"SSH", encodePEM("OPENSSH PRIVATE KEY", private), "an SSH key"},
		{"DER", string(certificate), "a DER certificate"},
		{"PKCS #12", "\x30\x82\x09\xa0\x02\x01\x03\x30\x82\x09", "a PKCS #12 file (.p12 or .pfx)"},
		{"on one line", strings.ReplaceAll(encodePEM("PRIVATE KEY", private), "\n", " "), "malformed PEM (check its line breaks)"},
		{"Android", `{"project_info": {}, "client": []}`, "google-services.json, which is for an Android app"},
		{"iOS", `<?xml version="1.0"?><plist version="1.0"><dict/></plist>`, "a property list, such as GoogleService-Info.plist for an app"},
		{"OAuth", `{"web": {"client_secret": "hunter2"}}`, "an OAuth client secret"},
		{"service account", `{"type": "service_account", "private_key": "x"}`, "a Google service account key file"},
		{"half of it", `{"type": "service_account", `, "malformed JSON"},
		{"empty", "\ufeff \n", "empty"},
		{"a word", "hunter2", "in an unrecognized format"},
	} {
		if got := Kind([]byte(test.src)); got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}

func pkcs8(t *testing.T, key crypto.PrivateKey) []byte {
	t.Helper()
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return der
}

func encodePEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}
