package simulate

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/notifier/notifier/internal/text/textfile"
)

// serviceAccount is a Google service account key file.
type serviceAccount struct {
	Type         string `json:"type"`
	ProjectID    string `json:"project_id"`
	PrivateKeyID string `json:"private_key_id"`
	PrivateKey   string `json:"private_key"`
	ClientEmail  string `json:"client_email"`
	ClientID     string `json:"client_id"`
	TokenURI     string `json:"token_uri"`
}

const (
	accountName = "service-account.json"
	fcmProject  = "simulated-shop"
	// accountKeyBits is the RSA key size of the simulated service account. It is half of
	// Google's size, because tests generate many keys and small ones are faster. A weak
	// key is harmless, since it grants access only to its own simulator.
	accountKeyBits = 1024
)

// accountKey returns the key of every service account that this process writes. Generating a key takes longer than the
// rest of a simulator's startup, and tests start hundreds.
var accountKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, accountKeyBits) })

// writeServiceAccount writes a service account file with a token endpoint at addr.
func writeServiceAccount(dir, addr string) error {
	if addr == "" {
		addr = DefaultFCM
	}
	key, err := accountKey()
	if err != nil {
		return fmt.Errorf("generate service account key: %w", err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return fmt.Errorf("encode the service account's key: %w", err)
	}
	return serviceAccount{
		Type: "service_account", ProjectID: fcmProject, PrivateKeyID: hex.EncodeToString(randomBytes(20)),
		PrivateKey: string(encodePEM("PRIVATE KEY", der)), ClientEmail: "notifier@" + fcmProject + ".iam.gserviceaccount.com",
		ClientID: "100000000000000000001", TokenURI: tokenURI(addr),
	}.write(filepath.Join(dir, accountName))
}

func tokenURI(addr string) string { return "https://" + addr + tokenPath }

func (a serviceAccount) write(path string) error {
	b, err := json.MarshalIndent(a, "", "  ")
	if err != nil {
		return fmt.Errorf("encode the service account: %w", err)
	}
	return writeFile(path, append(b, '\n'))
}

// loadAndUpdateAccount reads the service account file and rewrites its token URI if it
// does not match addr. The port can change between runs.
func loadAndUpdateAccount(path, addr string) (a serviceAccount, err error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return a, fmt.Errorf("read the service account: %w", err)
	}
	if err := json.Unmarshal(textfile.Unmarked(b), &a); err != nil {
		return a, fmt.Errorf("read the service account %q: %w", path, err)
	}
	if a.TokenURI == tokenURI(addr) {
		return a, nil
	}
	a.TokenURI = tokenURI(addr)
	return a, a.write(path)
}

func (a serviceAccount) publicKey() (*rsa.PublicKey, error) {
	block, _ := pem.Decode([]byte(a.PrivateKey))
	if block == nil {
		return nil, fmt.Errorf("read the service account's key: it is not PEM")
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("read the service account's key: %w", err)
	}
	private, ok := key.(*rsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("read the service account's key: it is a %T, not an RSA key", key)
	}
	return &private.PublicKey, nil
}
