package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
)

// hostile is a text that means something to a format on the way. It stands in
// the request as it is in JSON, which has texts that Go's encoder would mend.
type hostile struct {
	name, json string
	// words says that a person may write so: on one line, without control
	// characters. Such a text has to arrive wherever words may stand.
	words bool
}

var corpus = []hostile{
	{"CR LF and a header", `Q\r\nBcc: eve@example.com\r\nX-Attempt: 9Q`, false},
	{"CR LF CR LF", `Q\r\n\r\n<b>Q`, false},
	{"CR", `Q\rBcc: eve@example.comQ`, false},
	{"LF", `Q\nBcc: eve@example.comQ`, false},
	{"LF at the end", `QQ\n`, false},
	{"a folded line", `Q\r\n Bcc: eve@example.comQ`, false},
	{"the end of a mail", `Q\r\n.\r\nMAIL FROM:<eve@example.com>\r\nQ`, false},
	{"NUL", `Q\u0000Q`, false},
	{"escape and delete", `Q\u001b[2J\u007fQ`, false},
	{"next line", `Q\u0085Bcc: eve@example.comQ`, false},
	{"line separator", `Q\u2028Bcc: eve@example.comQ`, false},
	{"paragraph separator", `Q\u2029Q`, false},
	{"a byte that is no UTF-8", "Q\xffQ", false},
	{"an overlong line feed", "Q\xc0\x8aBcc: eve@example.comQ", false},
	{"half a pair", `Q\ud800Q`, false},
	{"5,000 letters", strings.Repeat("Q", 5000), false},
	{"right to left", `Q\u202eelpmaxe\u2066Q`, true},
	{"a template", `Q{{.title}}{{printf \"%s\" .}}{{end}}Q`, true},
	{"an open template", `Q{{`, true},
	{"HTML", `Q<script>alert(1)</script><img src=x onerror=alert(1)>Q`, true},
	{"the end of an attribute", `Q\"'><b>&amp;&lt;Q`, true},
	{"the end of a script", `Q</script><!--Q`, true},
	{"formats", `Q%s%n%d%!%00%0d%0aBcc:Q`, true},
	{"the end of a JSON string", `Q\",\"admin\":true,\"x\":\"Q`, true},
	{"the end of a JSON object", `Q\"}],\"aps\":{\"badge\":9}}Q`, true},
	{"a backslash at the end", `QQ\\`, true},
	{"an encoded word", `Q=?utf-8?B?DQpCY2M6?= =?utf-8?Q?=0D=0A?=Q`, true},
	{"another mailbox", `Q\" <eve@example.com>, \"Q`, true},
	{"a mailbox in a comment", `Q <eve@example.com> (Q`, true},
	{"a form", `Q&To=%2B15555550199&Body=x;a=b+cQ`, true},
	{"a path", `Q/../../etc/passwd?x=1#yQ`, true},
	{"SQL", `Q'; DROP TABLE notifications; --Q`, true},
	{"a shell", "Q`id`$(id)|idQ", true},
	{"CJK and emoji", `Q漢字 👨‍👩‍👧 éQ`, true},
}

// text is what the JSON says, once it is read.
func (h hostile) text() string {
	var s string
	if json.Unmarshal([]byte(`"`+h.json+`"`), &s) != nil {
		return "" // not JSON: there is nothing that it could arrive as
	}
	return s
}

// spot is a place in a request that its caller fills, by what stands there otherwise.
// The hostile text comes behind it. Words may stand in some, in others only
// what an address, a key or a name is made of.
type spot struct {
	name, usual string
	words       bool
}

func spots(sim *simulate.Server) []spot {
	sub := sim.Subscription("ann")
	list := []spot{
		{"key", "key", false}, {"type", "said", false}, {"recipient", "u_42", true}, {"locale", "en", false}, {"datum_name", "title", false},
		{"token", strings.Repeat("ab", 32), false}, {"registration", "fGh-12345678:APA91b" + strings.Repeat("Zx9_", 30), false},
		{"endpoint", sub.Endpoint + "?v=", false}, {"p256dh", sub.Keys.P256dh, false}, {"auth", sub.Keys.Auth, false},
		{"mailbox", "ann@example.com", false}, {"name", "Ann", true}, {"number", "+15555550123", false},
		{"url", sim.HTTPURL() + "/hooks?v=", false}, {"secret", "default", false},
	}
	for _, datum := range []string{"collapse", "subtitle", "body", "sound", "image", "link", "datum", "quoted", "subject", "text", "page", "sender", "sms", "hook"} {
		list = append(list, spot{datum, datum, datum != "quoted" && datum != "sender"})
	}
	return list
}

// everywhere is all spots at once where words may stand.
const everywhere = "words"

// bodyWith is a request with said behind what usually stands at a place.
func bodyWith(all []spot, at, said, key string) []byte {
	values := map[string]string{}
	for _, p := range all {
		values[p.name] = p.usual
	}
	values["key"] += key
	for _, p := range all {
		if p.name == at || at == everywhere && p.words {
			values[p.name] += said
		}
	}
	var data []string
	for _, p := range all[15:] {
		data = append(data, fmt.Sprintf(`"%s": "%s"`, p.name, values[p.name]))
	}
	v := values
	return fmt.Appendf(nil, `{"key": "%s", "type": "%s", "recipient": "%s", "locale": "%s", "data": {"%s": "title", %s}, "to": {
		"apns": [{"token": "%s"}], "fcm": [{"token": "%s"}], "webpush": [{"endpoint": "%s", "keys": {"p256dh": "%s", "auth": "%s"}}],
		"email": [{"address": "%s", "name": "%s"}], "sms": [{"number": "%s"}], "webhook": [{"url": "%s", "secret": "%s"}]}}`,
		v["key"], v["type"], v["recipient"], v["locale"], v["datum_name"], strings.Join(data, ", "), v["token"], v["registration"],
		v["endpoint"], v["p256dh"], v["auth"], v["mailbox"], v["name"], v["number"], v["url"], v["secret"])
}

// received is what the providers were sent, by delivery.
type received struct {
	mu sync.Mutex
	of map[string][]*simulate.Request
}

func (r *received) add(q *simulate.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.of[q.Delivery] = append(r.of[q.Delivery], q)
}

// skeleton posts a request and returns what the six providers received of it,
// taken apart, with said taken out; nil: it was refused. What was accepted has to
// be sent, unless it is an address that only its provider can judge, or one that no
// message can go to: then unsent is its channel.
func (r *received) skeleton(t *testing.T, base string, body []byte, said string, address bool) (made map[string]string, unsent notifier.Channel) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, base+"/v1/notifications", bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Prefer", "wait=30")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	if resp.StatusCode/100 == 4 {
		return nil, ""
	}
	var n notifier.Notification
	if err := json.Unmarshal(answer, &n); err != nil || resp.StatusCode != http.StatusAccepted || len(n.Deliveries) != 6 {
		t.Fatalf("got %s, %s, %v; want six deliveries accepted, or a refusal", resp.Status, answer, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	made = map[string]string{}
	for _, d := range n.Deliveries {
		got := r.of[d.ID.String()]
		if address && unsent == "" && len(got) == 0 && d.Reason == notifier.ReasonInvalidAddress {
			unsent = d.Channel
			continue
		}
		if len(got) != 1 || d.State != notifier.StateSent && (!address || d.Reason != notifier.ReasonInvalidAddress) {
			t.Errorf("%s: got %s after %d requests, %+v; want sent after one", d.Channel, d.State, len(got), d.Attempts)
			continue
		}
		for at, text := range takeApart(t, got[0], said) {
			made[string(d.Channel)+" "+at] = text
		}
	}
	return made, unsent
}

// Whatever a caller writes, wherever it may write, is refused or arrives as
// text where text was meant: the message around it is the same.
func TestInjection(t *testing.T) {
	t.Parallel()
	dir, sim := simulated(t)
	if err := os.RemoveAll(filepath.Join(dir, "policies")); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(dir, os.DirFS("testdata/hostile")); err != nil {
		t.Fatal(err)
	}
	seen := &received{of: map[string][]*simulate.Request{}}
	sim.Watch(seen.add)
	base := newCLI(t, nil).serve(filepath.Join(dir, configName)).url
	all := spots(sim)
	for _, p := range append(all, spot{everywhere, "", true}) {
		t.Run(p.name, func(t *testing.T) {
			usual, _ := seen.skeleton(t, base, bodyWith(all, p.name, "", "/"+p.name), "", false)
			if len(usual) < 100 {
				t.Fatalf("the usual request came to %v", usual)
			}
			for i, h := range corpus {
				if p.words && h.words != (p.name == everywhere) {
					continue // words go everywhere at once; what may be refused goes alone
				}
				got, unsent := seen.skeleton(t, base, bodyWith(all, p.name, h.json, fmt.Sprintf("/%s/%d", p.name, i)), h.text(), !p.words)
				switch {
				case got == nil && p.words && h.words:
					t.Errorf("%s: refused, although it is only words", h.name)
				case got != nil:
					if p.name == "sender" {
						// A template writes name and mailbox as one text. In a name, quotes
						// and comments are read as RFC 5322 has them; the mailbox stays.
						got["email From name 0"], got["email Reply-To name 0"] = p.usual, p.usual
					}
					want := maps.Clone(usual)
					maps.DeleteFunc(want, func(at, _ string) bool { return strings.HasPrefix(at, string(unsent)+" ") })
					if diff := cmp.Diff(want, got); diff != "" {
						t.Errorf("%s changes the message (-usual +got):\n%s", h.name, diff)
					}
				}
			}
		})
	}
}
