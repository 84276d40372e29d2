package fcm

import (
	"cmp"
	"context"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"os"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"github.com/notifier/notifier/internal/text/keyfile"
	"github.com/notifier/notifier/internal/text/serverurl"
	"github.com/notifier/notifier/internal/text/textfile"
)

// A tokenFetcher requests a new access token on every call. An oauth2.TokenSource would keep
// returning its cached token after FCM has rejected it.
type tokenFetcher func() (*oauth2.Token, error)

type credentials struct {
	project string
	fetch   tokenFetcher
}

// credentialsFile holds the fields of a key or federation file that are validated at startup.
type credentialsFile struct {
	Type        string `json:"type"`
	ProjectID   string `json:"project_id"`
	ClientEmail string `json:"client_email"`

	TokenURL         string                     `json:"token_url"`
	ImpersonationURL string                     `json:"service_account_impersonation_url"`
	Source           map[string]json.RawMessage `json:"credential_source"`
}

// loadCredentials loads and validates the account's credentials, without connecting. hc is the
// client for Google's token endpoints. Errors never include a private key.
func (c Config) loadCredentials(hc *http.Client) (*credentials, error) {
	if c.Credentials != "" {
		return c.decodeCredentials(hc)
	}
	if c.FromEnvironment {
		return c.loadEnvironmentCredentials(hc)
	}
	b, err := os.ReadFile(c.CredentialsFile)
	if err != nil {
		return nil, fmt.Errorf("read the credentials: %w", err)
	}
	return c.parseCredentialsFile(c.CredentialsFile, b, hc)
}

// loadEnvironmentCredentials loads the file that Google's standard variable names, or else uses the metadata server.
func (c Config) loadEnvironmentCredentials(hc *http.Client) (*credentials, error) {
	const variable = "GOOGLE_APPLICATION_CREDENTIALS"
	path := os.Getenv(variable)
	if path == "" {
		return &credentials{project: c.ProjectID, fetch: fetchMetadataToken}, nil
	}
	b, err := keyfile.Read(path)
	switch {
	case err == nil:
		return c.parseCredentialsFile(path, b, hc)
	case keyfile.IsContent(path):
		return nil, fmt.Errorf(`%s must be a path, but is the content of a file; replace from_environment with credentials: "${%[1]s}"`, variable)
	}
	return nil, fmt.Errorf("read the file that %s names: %w", variable, err)
}

func (c Config) parseCredentialsFile(path string, b []byte, hc *http.Client) (*credentials, error) {
	got, err := c.parseCredentials(textfile.Unmarked(b), hc)
	if err != nil {
		return nil, fmt.Errorf("read the credentials %q: %w", path, err)
	}
	return got, nil
}

// decodeCredentials loads the file whose content is in the credentials setting.
func (c Config) decodeCredentials(hc *http.Client) (*credentials, error) {
	b := keyfile.Decode(c.Credentials)
	if !json.Valid(b) {
		return nil, fmt.Errorf("credentials is %s; expected the content of a JSON key file or federation file (for a path, use credentials_file)", keyfile.Kind(b))
	}
	got, err := c.parseCredentials(b, hc)
	if err != nil {
		return nil, fmt.Errorf("read the credentials: %w", err)
	}
	return got, nil
}

func (c Config) parseCredentials(b []byte, hc *http.Client) (_ *credentials, err error) {
	var file credentialsFile
	if json.Unmarshal(b, &file) != nil || file.Type == "" {
		return nil, fmt.Errorf("the file is %s; expected a service account JSON key file or a Workload Identity Federation file", keyfile.Kind(b))
	}
	got := &credentials{project: cmp.Or(c.ProjectID, file.ProjectID)}
	switch file.Type {
	case "service_account":
		got.fetch, err = c.newKeyFetcher(b, &file, hc)
	case "external_account":
		got.fetch, err = c.newFederationFetcher(b, &file, hc)
	default:
		err = fmt.Errorf("invalid type %q: must be service_account or external_account", file.Type)
	}
	switch {
	case err != nil:
		return nil, err
	case got.project == "":
		return nil, errors.New("the file names no project: set project_id on the account")
	case !projectID.MatchString(got.project):
		return nil, fmt.Errorf("invalid project_id %q: set project_id on the account", got.project)
	}
	return got, nil
}

// newKeyFetcher returns the fetcher for a service account's key file.
func (c Config) newKeyFetcher(b []byte, file *credentialsFile, hc *http.Client) (tokenFetcher, error) {
	if file.ClientEmail == "" {
		return nil, errors.New("client_email is missing")
	}
	key, err := google.JWTConfigFromJSON(b, scope)
	if err != nil {
		return nil, errors.New("invalid service account key file")
	}
	if c.Credentials != "" {
		key.PrivateKey = keyfile.Decode(string(key.PrivateKey)) // its line breaks may have been escaped twice
	}
	if err := checkRSAPrivateKey(key.PrivateKey); err != nil {
		return nil, fmt.Errorf("private_key %w", err)
	}
	if err := c.checkTokenURI(key.TokenURL); err != nil {
		return nil, fmt.Errorf("token_uri: %w", err)
	}
	ctx := context.WithValue(context.Background(), oauth2.HTTPClient, hc)
	return func() (*oauth2.Token, error) { return key.TokenSource(ctx).Token() }, nil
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
	u, err := serverurl.ParseEndpoint(uri)
	if err == nil && u.Scheme == "http" && !c.AllowPrivate {
		return errors.New("must use https unless the account sets allow_private: true")
	}
	return err
}
