package config

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels/simulate"
)

func TestRead_PushKeyContent(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	files, err := simulate.Init(dir, simulate.Config{})
	if err != nil {
		t.Fatal(err)
	}
	read := func(name string) string {
		content, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(content)
	}
	p8, account := read(files.APNsKeyFile), read(files.FCMCredentialsFile)
	p8Base64 := base64.StdEncoding.EncodeToString([]byte(p8))
	accountBase64 := base64.StdEncoding.EncodeToString([]byte(account))
	const (
		apns = "channels:\n  apns:\n    a:\n      key_id: SIMKEY0001\n      team_id: SIMTEAM001\n      topic: com.example.shop\n      environment: sandbox\n      "
		fcm  = "channels:\n  fcm:\n    a:\n      allow_private: true\n      "
	)
	for _, tc := range []struct{ name, text, secret, want string }{
		{"key", apns + "key: ${SECRET}", p8, ""},
		{"key with escapes", apns + "key: ${SECRET}", strings.ReplaceAll(p8, "\n", `\n`), ""},
		{"key in base64", apns + "key: ${SECRET}", p8Base64, ""},
		{"key from a file", apns + "key: file:AuthKey.p8", "", ""},
		{"key not set", apns + "key: ${SECRET}", "", "a.key: the environment variable SECRET is not set"},
		{"key empty", apns + `key: ""`, "", "a.key: is required"},
		{"key truncated", apns + "key: ${SECRET}", p8[:120], "key is malformed PEM"},
		{"key is a path", apns + "key: AuthKey.p8", "", "for a path, use key_file"},
		{"key is Google's", apns + "key: ${SECRET}", accountBase64, "key is a Google service account key file"},
		{"key and key_file", apns + "key: ${SECRET}\n      key_file: AuthKey.p8", p8, "a.key: cannot be combined with key_file"},
		{"key in key_file", apns + "key_file: ${SECRET}", p8, "use key for the content"},
		{"base64 pasted in key_file", apns + "key_file: " + p8Base64, p8Base64, "use key for the content"},

		{"credentials", fcm + "credentials: ${SECRET}", account, ""},
		{"credentials in base64", fcm + "credentials: ${SECRET}", accountBase64, ""},
		{"credentials escaped twice", fcm + "credentials: ${SECRET}", strings.ReplaceAll(account, `\n`, `\\n`), ""},
		{"credentials not set", fcm + "credentials: ${SECRET}", "", "a.credentials: the environment variable SECRET is not set"},
		{"credentials truncated", fcm + "credentials: ${SECRET}", account[:900], "credentials is malformed JSON"},
		{"credentials is a path", fcm + "credentials: service-account.json", "", "for a path, use credentials_file"},
		{"credentials of an app", fcm + "credentials: ${SECRET}", `{"project_info": {}}`, "is google-services.json"},
		{"credentials and credentials_file", fcm + "credentials: ${SECRET}\n      credentials_file: a.json", account, "cannot be combined with credentials_file"},
		{"credentials and from_environment", fcm + "credentials: ${SECRET}\n      from_environment: true", account, "cannot be combined with credentials"},
		{"credentials in credentials_file", fcm + "credentials_file: ${SECRET}", accountBase64, "use credentials for the content"},
	} {
		file := filepath.Join(dir, FileName)
		if err := os.WriteFile(file, []byte(tc.text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, problems, err := Read(file, true, func(string) string { return tc.secret })
		if err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprint(problems)
		switch {
		case tc.want == "" && len(problems) > 0:
			t.Errorf("%s: got %s, want no problems", tc.name, got)
		case tc.want != "" && (len(problems) != 1 || !strings.Contains(got, tc.want)):
			t.Errorf("%s: got %s, want only %q", tc.name, got, tc.want)
		case len(tc.secret) > 90 && strings.Contains(got, tc.secret[70:90]):
			t.Errorf("%s: %s quotes the secret", tc.name, got)
		}
	}
}
