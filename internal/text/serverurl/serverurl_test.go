package serverurl

import (
	"net/url"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
)

// passwords maps a password as written in a URL to the value that the server must receive.
var passwords = map[string]string{
	"plain":                "plain",
	"a/b":                  "a/b",
	"a#b":                  "a#b",
	"a?b":                  "a?b",
	"a@b":                  "a@b",
	"a:b":                  "a:b",
	"a%b":                  "a%b",
	"50%41":                "50%41", // no encoder escapes a letter
	"100%":                 "100%",
	"12/34":                "12/34", // the text before the slash looks like a port
	"BGx+/w1Zq=":           "BGx+/w1Zq=",
	"p/a#b%c@d:e?f&g=h":    "p/a#b%c@d:e?f&g=h",
	"a b":                  "a b",
	"[x]{y}|\\^`<>\"":      "[x]{y}|\\^`<>\"",
	"pässwörd":             "pässwörd",
	"a%2Fb%40c%3a%25%23":   "a/b@c:%#",
	"a%2Bb%3D%20%C3%A4":    "a+b= ä",          // escaped by an encoder
	"50%bar%ff%0a%C3":      "50%bar%ff%0a%C3", // invalid UTF-8 and control characters
	"a%7Eb%7e~%257E":       "a~b~~%7E",
	"a%252Fb":              "a%2Fb",
	"%%41%2541":            "%%41%41",
	"p@ss/w@rd@":           "p@ss/w@rd@",
	"mail.example.com:25/": "mail.example.com:25/",
}

func TestPasswordsArriveAsTheyAre(t *testing.T) {
	t.Parallel()
	for written, want := range passwords {
		for _, u := range []struct {
			read        func(string) (*URL, error)
			begin, rest string
		}{
			{Parse, "smtp://me@example.com:", "mail.example.com:587"},
			{Parse, "smtp://u:", "mail.example.com"},
			{Parse, " \tsmtp://u:", "mail.example.com:587 \r\n"},
			{ParseStore, "postgres://u:", "a:1,b/db?sslmode=disable&application_name=me@x"},
			{ParseStore, "redis://:", "[::1]:6379/0"},
		} {
			got, err := u.read(u.begin + written + "@" + u.rest)
			if err != nil {
				t.Errorf("%s%s@%s: %v", u.begin, written, u.rest, err)
				continue
			}
			if password, _ := got.User.Password(); password != want {
				t.Errorf("%s%s@%s: got the password %q, want %q", u.begin, written, u.rest, password, want)
			}
			// net/url must parse the escaped form to the same values.
			strict, err := url.Parse(strings.Replace(got.String(), "a:1,b", "a", 1))
			if err != nil {
				t.Errorf("%q as others want it: %v", written, err)
				continue
			}
			if password, _ := strict.User.Password(); password != want || strict.User.Username() != got.User.Username() {
				t.Errorf("%q as others want it: got the password %q, want %q", written, password, want)
			}
		}
	}
}

func TestEncoded_SpaceInOption(t *testing.T) {
	t.Parallel()
	const want = "postgres://h/db?options=-c%20a%3Db%2Bc"
	if got := Encoded("postgres://h/db?options=-c%20a%3Db+c"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestParseStore(t *testing.T) {
	t.Parallel()
	for raw, want := range map[string]*URL{
		"postgres://h":                {Scheme: "postgres", Hosts: []string{"h"}, Query: url.Values{}},
		"postgres://u@h/db":           {Scheme: "postgres", User: url.User("u"), Hosts: []string{"h"}, Path: "db", Query: url.Values{}},
		"postgres:///db?host=/run/pg": {Scheme: "postgres", Hosts: []string{""}, Path: "db", Query: url.Values{"host": {"/run/pg"}}},
		"postgres://h/db?user=u&password=p@ss+w#rd%26": {Scheme: "postgres", Hosts: []string{"h"}, Path: "db",
			Query: url.Values{"user": {"u"}, "password": {"p@ss+w#rd&"}}},
		"redis+sentinel://u:p@a:1,[::1]:2/m?db=4": {Scheme: "redis+sentinel", User: url.UserPassword("u", "p"),
			Hosts: []string{"a:1", "[::1]:2"}, Path: "m", Query: url.Values{"db": {"4"}}},
	} {
		got, err := ParseStore(raw)
		if diff := cmp.Diff(want, got, cmp.Comparer(func(a, b *url.Userinfo) bool { return a.String() == b.String() })); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", raw, err, diff)
		}
		if again, err := ParseStore(Encoded(raw)); err != nil || again.String() != got.String() {
			t.Errorf("%s: encoded it is %s, which is read as %v %v", raw, Encoded(raw), again, err)
		}
	}
}

func TestParse_Refuses(t *testing.T) {
	t.Parallel()
	for _, raw := range []string{"", "hunter2", "://hunter2", "smtp://u:hunter2", "smtp://u:hunter2@h:port", "smtp://u:hunter2@h/a", "smtp://u:p@h?hunter2=1",
		"smtp://u:hunter2@h#x", "smtp://u:hunter2@h i"} {
		if u, err := Parse(raw); err == nil {
			t.Errorf("%q: got %v, want an error", raw, u)
		} else if strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: the error shows the password: %v", raw, err)
		}
	}
}

// FuzzURL checks that encoded passwords are recovered, and that parsing is stable after String.
func FuzzURL(f *testing.F) {
	f.Add("u", "p/a#b%c@d:e", "h:1/db?a=b")
	f.Add("me@example.com", "50%41%2F", "a,b:2/")
	f.Add("", "é%C3", "[::1]:1")
	f.Fuzz(func(t *testing.T, name, password, rest string) {
		if all := name + "," + password + "," + rest; strings.ContainsFunc(all, unicode.IsControl) || !utf8.ValidString(all) {
			return // control characters stay escaped
		}
		if u, err := ParseStore("s://" + name + ":" + password + "@" + rest); err == nil {
			if again, err := ParseStore(u.String()); err != nil || again.String() != u.String() || again.User.String() != u.User.String() {
				t.Errorf("%q: got %v %v when read again", u, again, err)
			}
		}
		u, err := Parse("s://" + url.UserPassword(name, password).String() + "@h")
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := u.User.Password(); got != password || u.User.Username() != name {
			t.Errorf("got %q %q, want %q %q", u.User.Username(), got, name, password)
		}
	})
}

func TestEqualExceptLogin(t *testing.T) {
	t.Parallel()
	const running = "postgres://ann:first@a,b/shop?sslmode=require&connect_timeout=5"
	for next, want := range map[string]bool{
		"postgres://bob:p/a#s@s@a,b/shop?connect_timeout=5&sslmode=require":              true,
		"postgres://a,b/shop?sslmode=require&connect_timeout=5&user=bob&password=second": true,
		"postgres://ann:second@b,a/shop?sslmode=require&connect_timeout=5":               false,
		"postgres://ann:second@a,b/other?sslmode=require&connect_timeout=5":              false,
		"postgres://ann:second@a,b/shop?sslmode=disable&connect_timeout=5":               false,
		"sqlite:notifier.db": false,
	} {
		if got := EqualExceptLogin(running, next); got != want {
			t.Errorf("%s: got %t, want %t", next, got, want)
		}
	}
}
