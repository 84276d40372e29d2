package fcm

import (
	"cmp"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"strings"

	"golang.org/x/oauth2/google"
	"golang.org/x/oauth2/jwt"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/text/keyfile"
	"github.com/notifier/notifier/internal/text/serverurl"
	"github.com/notifier/notifier/internal/text/textfile"
)

// scope is the OAuth scope, limited to messaging.
// https://firebase.google.com/docs/cloud-messaging/send/v1-api
const scope = "https://www.googleapis.com/auth/firebase.messaging"

// Config configures an FCM account: a service account and its Firebase project.
type Config struct {
	channels.AccountConfig `yaml:",inline"`

	// CredentialsFile is the JSON key file of a service account.
	CredentialsFile string `yaml:"credentials_file"`
	// ProjectID is the Firebase project. It defaults to the one in CredentialsFile.
	ProjectID string `yaml:"project_id"`
}

// projectID matches Google Cloud project IDs, including legacy domain-scoped ones.
// https://cloud.google.com/resource-manager/docs/creating-managing-projects
var projectID = regexp.MustCompile(`^([a-z0-9.-]+:)?[a-z][a-z0-9-]{4,28}[a-z0-9]$`)

// Validate returns all configuration errors. It does not read files.
func (c Config) Validate() []*channels.FieldError {
	wrong := adapter.ValidateAccount(c.AccountConfig, false, "")
	if c.CredentialsFile == "" {
		wrong = append(wrong, channels.Wrong("credentials_file", "is required: the path of a service account's JSON key file"))
	}
	if c.ProjectID != "" && !projectID.MatchString(c.ProjectID) {
		wrong = append(wrong, channels.Wrong("project_id", "invalid project ID %q: use an ID such as my-shop-1a2b3, or omit it to use the key file's project", c.ProjectID))
	}
	return wrong
}

type credentials struct {
	project string
	token   *jwt.Config
}

// loadCredentials loads and validates the key file. Errors never include the private
// key.
func (c Config) loadCredentials() (*credentials, error) {
	b, err := os.ReadFile(c.CredentialsFile)
	if err != nil {
		return nil, fmt.Errorf("read the credentials: %w", err)
	}
	b = textfile.Unmarked(b)
	wrong := func(format string, args ...any) (*credentials, error) {
		return nil, fmt.Errorf("read the credentials %q: %s", c.CredentialsFile, fmt.Sprintf(format, args...))
	}
	var file struct {
		Type        string `json:"type"`
		ProjectID   string `json:"project_id"`
		ClientEmail string `json:"client_email"`
	}
	if json.Unmarshal(b, &file) != nil || file.Type == "" {
		return wrong("the file is %s; expected a service account JSON key file", keyfile.Kind(b))
	}
	if file.Type != "service_account" {
		return wrong("invalid type %q: must be service_account", file.Type)
	}
	if file.ClientEmail == "" {
		return wrong("client_email is missing")
	}
	got := &credentials{project: cmp.Or(c.ProjectID, file.ProjectID)}
	if !projectID.MatchString(got.project) {
		return wrong("invalid project_id %q: set project_id on the account", got.project)
	}
	if got.token, err = google.JWTConfigFromJSON(b, scope); err != nil {
		return wrong("invalid service account key file")
	}
	if err := checkRSAPrivateKey(got.token.PrivateKey); err != nil {
		return wrong("private_key %v", err)
	}
	if err := c.checkTokenURI(got.token.TokenURL); err != nil {
		return wrong("token_uri: %v", err)
	}
	return got, nil
}

// checkRSAPrivateKey checks that b is an RSA private key, so that a bad key fails at
// startup.
func checkRSAPrivateKey(b []byte) error {
	block, _ := pem.Decode(b)
	if block == nil {
		return errors.New("is not PEM")
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
	}
	if err != nil {
		return errors.New("is not a private key")
	}
	if _, ok := key.(*rsa.PrivateKey); !ok {
		return fmt.Errorf("has type %T: must be an RSA key", key)
	}
	return nil
}

// checkTokenURI validates the URL from which access tokens are requested. It must have
// a valid port, and must use https unless the account sets allow_private.
func (c Config) checkTokenURI(uri string) error {
	u, err := url.Parse(uri)
	switch {
	case err != nil || u.Host == "" || (u.Scheme != "https" && u.Scheme != "http"):
		return errors.New("is not a URL")
	case u.Scheme == "http" && !c.AllowPrivate:
		return errors.New("must use https unless the account sets allow_private: true")
	case !serverurl.PortExists(u.Port()):
		return fmt.Errorf("invalid port %s: must be between 1 and 65535", u.Port())
	}
	return nil
}

// baseURL returns the API's base URL, or "" for the SDK's default.
func (c Config) baseURL() string {
	if c.Endpoint == "" {
		return ""
	}
	return strings.TrimSuffix(c.Endpoint, "/") + "/v1"
}
