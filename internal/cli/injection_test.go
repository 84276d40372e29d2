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
	"github.com/notifier/notifier/internal/testkit"
)

// hostileText is text that has a special meaning in some output format. It is written as raw JSON,
// because Go's encoder would replace invalid sequences.
type hostileText struct {
	name, json string
	// isFreeText is true for one line without control characters, which every free-text field must
	// accept.
	isFreeText bool
}

var corpus = []hostileText{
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

func (h hostileText) decode() string {
	var s string
	if json.Unmarshal([]byte(`"`+h.json+`"`), &s) != nil {
		return "" // invalid JSON is always rejected
	}
	return s
}

// requestField is a request field with its usual value, to which the hostile text is appended.
type requestField struct {
	name, usual string
	isFreeText  bool
}

func requestFields(sim *simulate.Server) []requestField {
	sub := sim.Subscription("ann")
	list := []requestField{
		{"key", "key", false}, {"type", "said", false}, {"recipient", "u_42", true}, {"locale", "en", false}, {"datum_name", "title", false},
		{"token", strings.Repeat("ab", 32), false}, {"registration", "fGh-12345678:APA91b" + strings.Repeat("Zx9_", 30), false},
		{"endpoint", sub.Endpoint + "?v=", false}, {"p256dh", sub.Keys.P256dh, false}, {"auth", sub.Keys.Auth, false},
		{"mailbox", "ann@example.com", false}, {"name", "Ann", true}, {"number", "+15555550123", false},
		{"url", sim.HTTPURL() + "/hooks?v=", false}, {"secret", "default", false},
	}
	for _, name := range []string{"collapse", "subtitle", "body", "sound", "image", "link", "datum", "quoted", "subject", "text", "page", "sender", "sms", "hook"} {
		list = append(list, requestField{name, name, name != "quoted" && name != "sender"})
	}
	return list
}

// allFreeText selects all free-text fields at once.
const allFreeText = "words"

// injectedBody returns a request body with injected appended to the field named at.
func injectedBody(all []requestField, at, injected, key string) []byte {
	values := map[string]string{}
	for _, p := range all {
		values[p.name] = p.usual
	}
	values["key"] += key
	for _, p := range all {
		if p.name == at || at == allFreeText && p.isFreeText {
			values[p.name] += injected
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

// requestLog holds the requests that the providers received, by delivery.
type requestLog struct {
	mu sync.Mutex
	of map[string][]*simulate.Request
}

func (r *requestLog) add(q *simulate.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.of[q.Delivery] = append(r.of[q.Delivery], q)
}

// postAndParse posts a request and returns the parsed messages that the six providers received, with the injected
// text removed. It returns nil if the request was rejected. Every delivery must be sent, except that an injection
// into an address may make one undeliverable. unsent is that delivery's channel.
func (r *requestLog) postAndParse(t *testing.T, base string, body []byte, injected string, address bool) (made map[string]string, unsent notifier.Channel) {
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
		for at, text := range parseMessage(t, got[0], injected) {
			made[string(d.Channel)+" "+at] = text
		}
	}
	return made, unsent
}

// Text in any request field is either rejected or delivered as text. It never changes the
// structure of the message.
func TestInjection(t *testing.T) {
	t.Parallel()
	dir, sim := newSimulatedProject(t)
	if err := os.RemoveAll(filepath.Join(dir, "policies")); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(dir, os.DirFS("testdata/hostile")); err != nil {
		t.Fatal(err)
	}
	seen := &requestLog{of: map[string][]*simulate.Request{}}
	sim.Watch(seen.add)
	base := newCLI(t, nil).serve(filepath.Join(dir, configName)).url
	all := requestFields(sim)
	// In the sample, each field gets a different quarter of the corpus.
	stride := testkit.Size(4, 1)
	for field, p := range append(all, requestField{allFreeText, "", true}) {
		t.Run(p.name, func(t *testing.T) {
			usual, _ := seen.postAndParse(t, base, injectedBody(all, p.name, "", "/"+p.name), "", false)
			if len(usual) < 100 {
				t.Fatalf("the usual request came to %v", usual)
			}
			for i, h := range corpus {
				if p.isFreeText && h.isFreeText != (p.name == allFreeText) {
					continue // free text is tested in all fields at once, and other text field by field
				}
				if p.name != allFreeText && (field+i)%stride != 0 {
					continue
				}
				got, unsent := seen.postAndParse(t, base, injectedBody(all, p.name, h.json, fmt.Sprintf("/%s/%d", p.name, i)), h.decode(), !p.isFreeText)
				switch {
				case got == nil && p.isFreeText && h.isFreeText:
					t.Errorf("%s: refused, although it is only words", h.name)
				case got != nil:
					if p.name == "sender" {
						// A template renders the name and the mailbox as one string. Quotes and
						// comments in the name are parsed as in RFC 5322, and the mailbox is
						// unchanged.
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
