package fcm

import (
	"os"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels"
)

func TestConfig_Validate(t *testing.T) {
	t.Parallel()
	good := Config{CredentialsFile: "sa.json"}
	for name, test := range map[string]struct {
		change func(*Config)
		field  string
	}{
		"good":                {func(*Config) {}, ""},
		"with project":        {func(c *Config) { c.ProjectID = "my-shop-1a2b3" }, ""},
		"with old project":    {func(c *Config) { c.ProjectID = "example.com:my-shop" }, ""},
		"no file":             {func(c *Config) { c.CredentialsFile = "" }, "credentials_file"},
		"environment":         {func(c *Config) { *c = Config{FromEnvironment: true, ProjectID: "my-shop"} }, ""},
		"environment only":    {func(c *Config) { *c = Config{FromEnvironment: true} }, "project_id"},
		"two sources":         {func(c *Config) { c.FromEnvironment = true }, "from_environment"},
		"project in capitals": {func(c *Config) { c.ProjectID = "MyShop" }, "project_id"},
		"project with a path": {func(c *Config) { c.ProjectID = "my-shop/../other" }, "project_id"},
		"plain endpoint":      {func(c *Config) { c.Endpoint, c.AllowPrivate = "http://127.0.0.1:1", true }, "endpoint"},
		"endpoint of words":   {func(c *Config) { c.Endpoint = "here" }, "endpoint"},
	} {
		c := good
		test.change(&c)
		wrong := c.Validate()
		switch {
		case test.field == "" && len(wrong) > 0:
			t.Errorf("%s: %v", name, wrong[0])
		case test.field != "" && (len(wrong) != 1 || wrong[0].Field != test.field):
			t.Errorf("%s: got %v, want %s alone", name, wrong, test.field)
		}
	}
}

func TestNew_Credentials(t *testing.T) {
	t.Parallel()
	var none *provider
	const ec = "-----BEGIN PRIVATE KEY-----\nMIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgevZzL1gdAFr88hb2\nOF/2NxApJCzGCEDdfSp6VQO30hyhRANCAAQRWz+jn65BtOMvdyHKcvjBeBSDZH2r\n1RTwjmYSi9R/zpBnuQ4EiMnCqfMPWiZqB4QdbAd0E7oH50VpuZ1P087G\n-----END PRIVATE KEY-----\n"
	for name, test := range map[string]struct {
		change map[string]any
		want   string
	}{
		"good":           {nil, ""},
		"no token_uri":   {map[string]any{"token_uri": ""}, ""}, // defaults to Google's
		"a user's":       {map[string]any{"type": "authorized_user"}, `invalid type "authorized_user": must be service_account`},
		"no email":       {map[string]any{"client_email": ""}, "client_email is missing"},
		"no project":     {map[string]any{"project_id": ""}, "set project_id"},
		"no key":         {map[string]any{"private_key": ""}, "private_key is not PEM"},
		"half a key":     {map[string]any{"private_key": "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n"}, "private_key is not a private key"},
		"another's key":  {map[string]any{"private_key": ec}, "must be an RSA key"},
		"plain endpoint": {map[string]any{"token_uri": "http://oauth2.example.com/token"}, "token_uri: must use https"},
		"no such port":   {map[string]any{"token_uri": "https://oauth2.example.com:65536/token"}, "token_uri: invalid port 65536: must be between 1 and 65535"},
		"no endpoint":    {map[string]any{"token_uri": "here"}, "token_uri: is not a URL"},
		"wrong field":    {map[string]any{"private_key": 7}, "invalid service account key file"},
	} {
		s, err := New(Config{CredentialsFile: none.writeKeyFile(t, test.change)})
		switch {
		case test.want == "" && err != nil:
			t.Errorf("%s: %v", name, err)
		case test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)):
			t.Errorf("%s: got %v, want %s", name, err, test.want)
		case err != nil && (strings.Contains(err.Error(), "BEGIN") || strings.Contains(err.Error(), "MIG")):
			t.Errorf("%s: the error quotes the key: %v", name, err)
		}
		if err == nil {
			s.Close()
		}
	}
	for name, test := range map[string]struct{ text, want string }{
		"Android's":      {`{"project_info": {"project_id": "shop"}}`, "the file is google-services.json, which is for an Android app; expected a service account JSON key file"},
		"an app's":       {`<?xml version="1.0"?><plist/>`, "the file is a property list, such as GoogleService-Info.plist for an app; expected"},
		"OAuth":          {`{"installed": {"client_id": "x"}}`, "the file is an OAuth client secret; expected"},
		"Apple's":        {ec, "the file is an EC key on the curve P-256; expected"},
		"half a file":    {`{"type": "service_account",`, "the file is malformed JSON; expected"},
		"a server's key": {"AAAAabc:APA91bHun", "the file is in an unrecognized format; expected"},
	} {
		if _, err := New(Config{CredentialsFile: writeFile(t, []byte(test.text))}); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: got %v, want %s", name, err, test.want)
		}
	}
	saved, err := os.ReadFile(none.writeKeyFile(t, nil))
	if err != nil {
		t.Fatal(err)
	}
	if s, err := New(Config{CredentialsFile: writeFile(t, append([]byte("\ufeff"), saved...))}); err != nil {
		t.Errorf("after a byte-order mark: %v", err)
	} else {
		s.Close()
	}
	for name, c := range map[string]Config{
		"no file":     {CredentialsFile: "/nowhere/sa.json"},
		"not JSON":    {CredentialsFile: writeFile(t, []byte("-----BEGIN"))},
		"no CA":       {CredentialsFile: none.writeKeyFile(t, nil), AccountConfig: channels.AccountConfig{CAFile: "/nowhere/ca.pem"}},
		"not allowed": {},
	} {
		if _, err := New(c); err == nil {
			t.Errorf("%s: it was opened", name)
		}
	}
}
