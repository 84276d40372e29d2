package config

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/strictyaml"
)

// urlFields lists the fields that hold a URL. file is a configuration with %s for the URL. good is
// a valid URL with %s for a password or token, if the field can have one.
var urlFields = map[string]struct{ file, good string }{
	"ledger":                      {"ledger: %s\nclaims: redis://h", "postgres://u:%s@h/db"},
	"claims":                      {"ledger: postgres://h/db\nclaims: %s", "redis+sentinel://u:%s@a,b:1/main"},
	"public_url":                  {"public_url: %s", ""},
	"channels.apns.a.endpoint":    {"channels: {apns: {a: {endpoint: %s}}}", ""},
	"channels.fcm.a.endpoint":     {"channels: {fcm: {a: {endpoint: %s}}}", ""},
	"channels.expo.a.endpoint":    {"channels: {expo: {a: {endpoint: %s}}}", ""},
	"channels.webpush.a.endpoint": {"channels: {webpush: {a: {endpoint: %s}}}", ""},
	"channels.webpush.a.subject":  {"channels: {webpush: {a: {subject: %s}}}", ""},
	"channels.sms.a.endpoint":     {"channels: {sms: {a: {endpoint: %s}}}", ""},
	"channels.webhook.a.endpoint": {"channels: {webhook: {a: {endpoint: %s}}}", ""},
	"channels.webhook.a.lookup_url": {"channels: {webhook: {a: {secrets: {default: [whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw]}, lookup_url: %s}}}",
		"https://h/%s/{id}"},
	"channels.email.a.smtp":            {"channels: {email: {a: {from: a@example.com, smtp: %s}}}", "smtp://me@example.com:%s@h"},
	"channels.email.a.endpoint":        {"channels: {email: {a: {from: a@example.com, smtp: smtp://h, endpoint: %s}}}", ""},
	"channels.email.a.oauth.token_url": {"channels: {email: {a: {from: a@example.com, smtp: smtp://u@h, oauth: {client_id: a, client_secret: b, token_url: %s}}}}", "https://h/%s"},
}

func problemsWithURL(t *testing.T, file, value string) []strictyaml.Problem {
	t.Helper()
	name := filepath.Join(t.TempDir(), FileName)
	if err := os.WriteFile(name, fmt.Appendf(nil, file+"\n", "'"+value+"'"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, problems, err := Read(name, true, func(string) string { return "" })
	if err != nil {
		t.Fatal(err)
	}
	return problems
}

// An error about a URL names the field and quotes no part of the URL.
func TestRead_URLsAreNotShown(t *testing.T) {
	t.Parallel()
	for field, f := range urlFields {
		for _, value := range []string{"hunter2", "hunter2://h", "user:hunter2@h", "https://u:hunter2@h:port", "https://u:hunter2@h/a b#hunter2", "ftp://hunter2/a",
			"smtp://u:hunter2@h:1x", "postgres://u:hunter2@h:1x/d", "postgres://u:hunter2@h/d?pool_max_conns=hunter2", "redis://u:hunter2@h/hunter2",
			"redis://h?hunter2=1", "https://%%hunter2/"} {
			named := false
			for _, p := range problemsWithURL(t, f.file, value) {
				if strings.Contains(p.Message, "hunter2") {
					t.Errorf("%s: %s: the problem shows a piece of it: %s", field, value, p.Message)
				}
				named = named || strings.HasPrefix(p.Message, field+": ")
			}
			if !named && f.good == "" {
				t.Errorf("%s: %s: got no problem that names the field", field, value)
			}
		}
	}
}

// Passwords may contain any character without escaping.
func TestRead_PasswordsInURLs(t *testing.T) {
	t.Parallel()
	for field, f := range urlFields {
		if f.good == "" || strings.HasPrefix(f.good, "https") {
			continue
		}
		for _, password := range []string{"a/b", "a#b", "50%41", "100%", "a@b", "a:b", "a?b", "12/34", "a b", "[a]", "p/a#b%c@d:e"} {
			if p := problemsWithURL(t, f.file, fmt.Sprintf(f.good, password)); len(p) > 0 {
				t.Errorf("%s with the password %s: %v", field, password, p)
			}
		}
	}
}

// Every URL and listen address rejects a port above 65535.
func TestRead_PortRange(t *testing.T) {
	t.Parallel()
	schemes := map[string]string{"ledger": "postgres://h:%s/db", "claims": "redis://h:%s/0", "channels.email.a.smtp": "smtp://h:%s", "channels.email.a.endpoint": "smtp://h:%s",
		"channels.webpush.a.subject": "https://example.com:%s", "channels.webhook.a.lookup_url": "https://h:%s/{id}"}
	files := map[string]string{}
	for field, f := range urlFields {
		files[field] = f.file
	}
	for _, listener := range []string{"http", "grpc", "admin"} {
		files["listen."+listener], schemes["listen."+listener] = "listen: {"+listener+": %s}", "127.0.0.1:%s"
	}
	for field, file := range files {
		form := cmp.Or(schemes[field], "https://h:%s")
		for port, wrong := range map[string]bool{"443": false, "65535": false, "65536": true, "99999": true, "4294967739": true} {
			named := slices.ContainsFunc(problemsWithURL(t, file, fmt.Sprintf(form, port)), func(p strictyaml.Problem) bool {
				return !p.Warning && strings.HasPrefix(p.Message, field+": ")
			})
			if named != wrong {
				t.Errorf("%s with the port %s: got a problem: %v, want %v", field, port, named, wrong)
			}
		}
	}
}
