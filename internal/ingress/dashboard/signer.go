package dashboard

import (
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
)

// signer authenticates values that the browser sends back. It does not encrypt them.
type signer []byte

// newSigner derives a key from a secret that has other uses too.
func newSigner(secret []byte) signer {
	key, err := hkdf.Key(sha256.New, secret, nil, "notifier dashboard", sha256.Size)
	if err != nil {
		panic(err) // HKDF fails only for output longer than 255 hashes
	}
	return key
}

// sign returns the signature of parts. The first part names the purpose of the signature.
func (s signer) sign(parts ...string) string {
	mac := hmac.New(sha256.New, s)
	for _, part := range parts {
		fmt.Fprintf(mac, "%d:%s", len(part), part)
	}
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

func (s signer) verify(signature string, parts ...string) bool {
	return hmac.Equal([]byte(signature), []byte(s.sign(parts...)))
}
