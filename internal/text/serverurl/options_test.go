package serverurl

import (
	"errors"
	"strings"
	"testing"
)

func TestParse_RejectsOptions(t *testing.T) {
	t.Parallel()
	for raw, want := range map[string]string{
		"smtp://u:hunter2@mail.example.com:587/?_server_email=a@example.org": "?_server_email ",
		"smtp://u:hunter2@mail.example.com?option=a@example.org":             "?option ",
		"smtp://me@example.com:p@hunter2@[::1]?option=a@example.org&tls=1":   "?option ",
		"smtp://u:hunter2@relay:25?ssl&option=a@example.org:25":              "?ssl ",
		"smtp://u:hunter2@relay?reply-to=Ann <a@example.org>":                "?reply-to ",
		"smtp://localhost:1025?option=a@example.org":                         "?option ",
		"smtp://mail.example.com?password=hunter2":                           "?password ",
		"smtp://u:hunter2@mail.example.com:465?ssl":                          "?ssl ",
		"smtp://u:p@ss?hunter2=1":                                            "the ? ",
		"http://u:hunter2@10.0.0.1:3128/path?option=a@example.org":           "?option ",
	} {
		_, err := Parse(raw)
		if err == nil || !strings.Contains(err.Error(), "remove "+want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want advice to remove %q, without the password", raw, err, want)
		}
	}
}

func TestParse_PasswordsThatResembleOptions(t *testing.T) {
	t.Parallel()
	for _, user := range []string{"u", "ann.lee", "me@example.com"} {
		for server, passwords := range map[string][]string{
			"mail.example.com":     {"a?b=c", "?b=c", "p@ss?word=1", "a@b.org?c", "p@?x=", "a@b.org:25%3Ffrom=c"},
			"mail.example.com:587": {"12?b=c", "p@ss.word?x=1"},
		} {
			for _, written := range passwords {
				raw := "smtp://" + user + ":" + written + "@" + server
				u, err := Parse(raw)
				if err != nil {
					t.Errorf("%s: %v", raw, err)
					continue
				}
				if password, _ := u.User.Password(); password != decodeEscapes(written) || u.Hosts[0] != server {
					t.Errorf("%s: got the password %q for %s", raw, password, u.Hosts)
				}
			}
		}
	}
}

func TestParseStore_InvalidOptionsNeverNameTheHost(t *testing.T) {
	t.Parallel()
	for _, options := range []string{"client-name=a@example.org", "ssl&name=a@example.org", "&name=a@example.org", "name=a@example.org&"} {
		if u, err := ParseStore("redis://u:p@cache.example.com/0?" + options); !errors.Is(err, errStoreOptions) {
			t.Errorf("%s: got %v, %v; want %v", options, u, err, errStoreOptions)
		}
	}
}
