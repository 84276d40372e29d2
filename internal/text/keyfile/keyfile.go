// Package keyfile identifies the contents of a key file, and recovers one from an environment variable.
// Providers issue several similar files, so an error should name the one that was supplied by mistake.
package keyfile

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"strings"

	"github.com/notifier/notifier/internal/text/textfile"
)

// None is the kind of an unrecognized file.
const None = "in an unrecognized format"

// Kind describes a file, as in "a certificate", without quoting its contents.
func Kind(src []byte) string {
	text := bytes.TrimSpace(textfile.Unmarked(src))
	if block, _ := pem.Decode(text); block != nil {
		return pemKind(block)
	}
	_, noCertificate := x509.ParseCertificate(src)
	switch {
	case len(text) == 0:
		return "empty"
	case noCertificate == nil:
		return "a DER certificate"
	case isPKCS12(src):
		return "a PKCS #12 file (.p12 or .pfx)"
	case bytes.HasPrefix(text, []byte("{")): // before PEM, which a service account's file contains
		return jsonKind(text)
	case bytes.Contains(text, []byte("-----BEGIN")):
		return "malformed PEM (check its line breaks)"
	case bytes.Contains(text, []byte("<plist")):
		return "a property list, such as GoogleService-Info.plist for an app"
	default:
		return None
	}
}

func pemKind(block *pem.Block) string {
	if block.Type == "PRIVATE KEY" {
		return privateKeyKind(block.Bytes)
	}
	switch {
	case strings.Contains(block.Type, "ENCRYPTED"), strings.Contains(block.Headers["Proc-Type"], "ENCRYPTED"):
		return "a private key with a passphrase"
	case strings.HasSuffix(block.Type, "CERTIFICATE REQUEST"):
		return "a certificate signing request"
	case strings.HasSuffix(block.Type, "CERTIFICATE"):
		return "a certificate"
	case strings.HasSuffix(block.Type, "PUBLIC KEY"):
		return "a public key"
	case block.Type == "RSA PRIVATE KEY":
		return "an RSA key"
	case strings.HasPrefix(block.Type, "EC "):
		return "an EC key in OpenSSL format"
	case block.Type == "OPENSSH PRIVATE KEY":
		return "an SSH key"
	default:
		return "an unsupported PEM type"
	}
}

func privateKeyKind(der []byte) string {
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return "a malformed private key"
	}
	switch key := key.(type) {
	case *rsa.PrivateKey:
		return "an RSA key"
	case *ecdsa.PrivateKey:
		return "an EC key on the curve " + key.Params().Name
	case ed25519.PrivateKey:
		return "an Ed25519 key"
	default:
		return "an unsupported private key type"
	}
}

// isPKCS12 reports whether src starts like a PKCS #12 file, with version 3 (RFC 7292 section 4).
func isPKCS12(src []byte) bool {
	return len(src) > 8 && src[0] == 0x30 && bytes.Contains(src[1:8], []byte{2, 1, 3})
}

func jsonKind(text []byte) string {
	var fields map[string]any
	if json.Unmarshal(text, &fields) != nil {
		return "malformed JSON"
	}
	for _, known := range []struct{ field, kind string }{
		{"project_info", "google-services.json, which is for an Android app"},
		{"installed", "an OAuth client secret"}, {"web", "an OAuth client secret"},
		{"apiKey", "a web app configuration"},
		{"private_key", "a Google service account key file"},
		{"privateKey", "a key generator's JSON output"},
	} {
		if _, ok := fields[known.field]; ok {
			return known.kind
		}
	}
	return "unrecognized JSON"
}
