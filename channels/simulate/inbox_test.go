package simulate

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

// controlClient calls the control endpoints of a simulator that has no listeners.
type controlClient struct {
	*inbox
	handler http.Handler
}

func newControlClient(entries ...Entry) controlClient {
	s := &Server{journal: &journal{}, faults: newFaults(0)}
	for _, e := range entries {
		e.TookEffect = true
		s.journal.inbox.add(&e)
	}
	return controlClient{&s.journal.inbox, newWebServer(s).Handler}
}

func (c controlClient) call(method, url string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	c.handler.ServeHTTP(w, httptest.NewRequest(method, url, nil))
	return w
}

const inboxURL = "http://127.0.0.1:2080/_simulate/inbox"

// list returns the delivery IDs of the messages that a query finds.
func (c controlClient) list(t *testing.T, query string) string {
	t.Helper()
	w := c.call(http.MethodGet, inboxURL+query)
	var messages []Message
	if err := json.Unmarshal(w.Body.Bytes(), &messages); err != nil || messages == nil {
		t.Fatalf("%s: got %d %s", query, w.Code, w.Body)
	}
	var ids []string
	for _, m := range messages {
		ids = append(ids, m.Delivery)
	}
	return strings.Join(ids, " ")
}

func TestInbox_FiltersAndDelete(t *testing.T) {
	t.Parallel()
	c := newControlClient(
		Entry{Channel: channelSMS, Address: "+15555550123", Type: "code", Delivery: "a"},
		Entry{Channel: channelEmail, Address: "Ann+1@example.com", Type: "code", Delivery: "b"},
		Entry{Channel: channelWebhook, Address: "http://shop.example/hook", Type: "code", Delivery: "w"},
		Entry{Channel: channelAPNs, Address: "token", Type: "order", Delivery: "c", CollapseID: "1"},
		Entry{Channel: channelAPNs, Address: "token", Type: "order", Delivery: "d", CollapseID: "1"},
	)
	c.add(&Entry{Channel: channelSMS, Type: "code", Delivery: "rejected"})
	for query, want := range map[string]string{
		"": "a b w d", "?type=code": "a b w", "?address=+15555550123": "a", "?address=%2B15555550123&wait=5m": "a",
		"?address=ann+1@example.com": "b", "?delivery=c": "c", "?type=code&address=token": "", "?address=https://shop.example/hook": "w",
	} {
		if got := c.list(t, query); got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
	for request, want := range map[string]string{
		"GET to=a": `unknown parameter "to"; allowed: address, type, delivery, wait`, "GET address=": "one value", "GET type=a&type=b": "one value",
		"GET wait=5": "invalid wait", "GET wait=-1s": "invalid wait", "GET wait=1h": "invalid wait", "GET type=%zz": "invalid URL escape",
		"DELETE wait=1s": "unknown parameter", "DELETE address=": "one value",
	} {
		method, query, _ := strings.Cut(request, " ")
		if w := c.call(method, inboxURL+"?"+query); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: got %d %s, want 400 %s", request, w.Code, w.Body, want)
		}
	}
	for _, step := range [][2]string{{"?type=code", "d"}, {"", ""}} {
		if w := c.call(http.MethodDelete, inboxURL+step[0]); w.Code != http.StatusNoContent || c.list(t, "") != step[1] {
			t.Errorf("DELETE %s: got %d and %q, want %q", step[0], w.Code, c.list(t, ""), step[1])
		}
	}
}

func TestInbox_Wait(t *testing.T) {
	t.Parallel()
	c := newControlClient()
	synctest.Test(t, func(t *testing.T) {
		for i, id := range []string{"other", "wanted"} {
			time.AfterFunc(time.Duration(i+1)*time.Second, func() { c.add(&Entry{Delivery: id, TookEffect: true}) })
		}
		start := time.Now()
		if got := c.list(t, "?delivery=wanted&wait=5s"); got != "wanted" || time.Since(start) != 2*time.Second {
			t.Errorf("got %q after %s, want the message when it arrives", got, time.Since(start))
		}
		if got := c.list(t, "?delivery=never&wait=5s"); got != "" || time.Since(start) != 7*time.Second {
			t.Errorf("got %q after %s, want nothing at the timeout", got, time.Since(start))
		}
	})
}

func TestInbox_Limits(t *testing.T) {
	t.Parallel()
	for want, text := range map[int]string{maxInboxEntries: "", 64: strings.Repeat("x", 1<<20)} {
		c := newControlClient(Entry{Text: text})
		c.call(http.MethodDelete, inboxURL)
		c.add(&Entry{Delivery: "oldest", Text: text, TookEffect: true})
		for range want + 1 {
			c.add(&Entry{Text: text, TookEffect: true})
		}
		w := c.call(http.MethodGet, inboxURL+"?delivery=oldest")
		if len(c.entries) != want || w.Body.String() != "[]\n" || w.Header().Get("X-Inbox-Dropped") != "2" {
			t.Errorf("got %d entries and %v %.20s, want %d without the two oldest", len(c.entries), w.Header(), w.Body, want)
		}
	}
}

func TestInbox_ListsEarlierRun(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for run := 1; run <= 2; run++ {
		s, err := Start(Config{Dir: dir})
		if err != nil {
			t.Fatal(err)
		}
		postWebhook(t, s, "/", func(r *http.Request) { r.Header.Set("X-Type", "paid") })
		if got := (controlClient{handler: s.web.Handler}).list(t, "?type=paid"); strings.Count(got, "dlv_1") != run {
			t.Errorf("run %d: got %q", run, got)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestInbox_DecodesContent(t *testing.T) {
	t.Parallel()
	data := json.RawMessage(`{"id":"7"}`)
	for _, test := range []struct {
		channel, text string
		want          inboxMessage
	}{
		{channelAPNs, `{"aps":{"alert":{"body":"Hi"}},"data":{"id":"7"}}`, inboxMessage{Body: "Hi", Data: data}},
		{channelAPNs, `{"aps":{"alert":"Title"},"data":{"id":"7"}}`, inboxMessage{Data: data}},
		{channelFCM, `{"message":{"notification":{"body":"Hi"},"data":{"id":"7"}}}`, inboxMessage{Body: "Hi", Data: data}},
		{channelWebPush, `{"body":"Hi","data":{"id":"7"}}`, inboxMessage{Body: "Hi", Data: data}},
		{channelWebhook, `{"body":"Hi"}`, inboxMessage{}},
		{channelWebhook, "not JSON", inboxMessage{Text: "not JSON"}},
		{channelSMS, "123456", inboxMessage{Text: "123456"}},
		{channelEmail, "not an email", inboxMessage{Text: "not an email"}},
	} {
		test.want.Channel = test.channel
		if test.want.Text == "" {
			test.want.Payload = json.RawMessage(test.text)
		}
		if diff := cmp.Diff(&test.want, decodeMessage(Message{Channel: test.channel}, &Entry{Channel: test.channel, Text: test.text})); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.text, diff)
		}
	}
}

// The requests are passed to the handler, so none of these hosts is contacted.
func TestControl_RejectsPublicHostNames(t *testing.T) {
	t.Parallel()
	c := newControlClient()
	for host, allowed := range map[string]bool{
		"localhost:2080": true, "[::1]:2080": true, "simulator": true, "host.docker.internal:2080": true,
		"site.example:2080": false, "site.example.": false, "localhost.site.example": false, "127.0.0.1.site.example": false,
	} {
		for _, request := range []string{"GET ", "GET inbox", "DELETE inbox", "GET faults"} {
			method, path, _ := strings.Cut(request, " ")
			w := c.call(method, "http://"+host+"/_simulate/"+path)
			if w.Code/100 == 2 != allowed || w.Header().Get("Access-Control-Allow-Origin") != "" {
				t.Errorf("%s at %s: got %d %v", request, host, w.Code, w.Header())
			}
		}
	}
	if w := c.call(http.MethodGet, "http://site.example/_simulate/effects"); w.Code != http.StatusForbidden {
		t.Errorf("effects: got %d, want 403", w.Code)
	}
}

func TestInbox_Page(t *testing.T) {
	t.Parallel()
	c := newControlClient(
		Entry{Channel: channelEmail, Type: "a", Title: "<i>", Text: "Content-Type: text/html\r\n\r\n\"></iframe><b>Hi"},
		Entry{Channel: channelWebhook, Type: "a", Text: `{"a":"<i>"}`},
		Entry{Channel: channelSMS, Type: "b", Text: "filtered out"},
	)
	w := c.call(http.MethodGet, "http://localhost/_simulate/?address=&type=a&delivery=")
	page := w.Body.String()
	for part, want := range map[string]bool{
		"&#34;&gt;&lt;/iframe&gt;&lt;b&gt;Hi": true, `sandbox="`: true, "Showing 2 of 2": true, "</html>": true,
		"<i>": false, "<b>": false, "allow-scripts": false, "allow-same-origin": false, "filtered out": false,
	} {
		if strings.Contains(page, part) != want {
			t.Errorf("contains %s: want %t in\n%s", part, want, page)
		}
	}
	if policy := w.Header().Get("Content-Security-Policy"); !strings.Contains(policy, "default-src 'none'") || !strings.Contains(policy, "frame-ancestors 'none'") {
		t.Errorf("got the policy %q", policy)
	}
}
