package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
)

// reply is a scripted response. Statuses below 100 are network errors.
type reply struct {
	status           int
	body, retryAfter string
}

const (
	refused = iota
	dropped
)

const storedBody = `{"id":"ntf_06h2vpm4j1o01719i8kufcr8u0"}`

// scriptedTransport records requests and replies without a network.
type scriptedTransport struct {
	reply           func(n int, body string) reply
	targets, bodies []string
}

func (s *scriptedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	body, _ := io.ReadAll(r.Body)
	next := s.reply(len(s.bodies), string(body))
	s.targets, s.bodies = append(s.targets, r.Host+" "+r.Header.Get("Authorization")), append(s.bodies, string(body))
	if next.status == refused {
		httptrace.ContextClientTrace(r.Context()).GetConn(r.Host)
	}
	if next.status < 100 {
		return nil, io.ErrUnexpectedEOF
	}
	header := http.Header{"Content-Type": {"application/json"}, "Retry-After": {next.retryAfter}, "Location": {"http://other.invalid"}}
	if next.status >= 400 {
		header.Set("Content-Type", "application/problem+json")
	}
	return &http.Response{StatusCode: next.status, Header: header, Body: io.NopCloser(strings.NewReader(next.body))}, nil
}

// scriptedClient returns a client that receives the replies in order. The last one repeats.
func scriptedClient(t *testing.T, replies ...reply) (*Client, *scriptedTransport) {
	s := &scriptedTransport{reply: func(n int, _ string) reply { return replies[min(n, len(replies)-1)] }}
	c, err := New(Config{URL: "http://us.invalid/", APIKey: "us", HTTPClient: &http.Client{Transport: s},
		Regions: map[string]Region{"eu": {URL: "http://eu.invalid", APIKey: "eu"}}})
	if err != nil {
		t.Fatal(err)
	}
	return c, s
}

func TestSend_Retries(t *testing.T) {
	stored, invalid := reply{status: 202, body: storedBody}, reply{status: 400, body: `{"code":"invalid"}`}
	for name, tc := range map[string]struct {
		replies                []reply
		fails, maybe, timesOut bool
		minElapsed             time.Duration
	}{
		"transient errors":         {replies: []reply{{status: refused}, {status: dropped}, {status: 502}, {status: 429}, stored}},
		"Retry-After seconds":      {replies: []reply{{status: 429, retryAfter: "20"}, stored}, minElapsed: 20 * time.Second},
		"Retry-After date":         {replies: []reply{{status: 503, retryAfter: "Sat, 01 Jan 2000 00:00:30 GMT"}, stored}, minElapsed: 30 * time.Second},
		"rejected":                 {replies: []reply{{status: refused}, invalid}, fails: true},
		"rejected after ambiguity": {replies: []reply{{status: dropped}, invalid}, fails: true, maybe: true},
		"never connected":          {replies: []reply{{status: refused}}, fails: true, timesOut: true},
		"always rate limited":      {replies: []reply{{status: 429}}, fails: true, timesOut: true},
		"down after a 500":         {replies: []reply{{status: 500}, {status: refused}}, fails: true, maybe: true, timesOut: true},
		"not a notification":       {replies: []reply{{status: 200, body: "{}"}}, fails: true, maybe: true},
		"redirect":                 {replies: []reply{{status: 302}}, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, s := scriptedClient(t, tc.replies...)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				began := time.Now()
				_, err := c.Send(ctx, Message{Key: "k", Data: map[string]any{"n": new(changingValue)}})
				if (err != nil) != tc.fails || errors.Is(err, ErrMaybeStored) != tc.maybe || errors.Is(err, context.DeadlineExceeded) != tc.timesOut {
					t.Errorf("got %v, want %+v", err, tc)
				}
				if !tc.timesOut && len(s.bodies) != len(tc.replies) || time.Since(began) < tc.minElapsed {
					t.Errorf("got %d attempts in %s, want %+v", len(s.bodies), time.Since(began), tc)
				}
				if bodies := slices.Compact(s.bodies); len(bodies) != 1 {
					t.Errorf("the attempts differ: %q", bodies)
				}
			})
		})
	}
}

// changingValue has a different encoding each time.
type changingValue int

func (v *changingValue) MarshalJSON() ([]byte, error) { *v++; return json.Marshal(int(*v)) }

func TestSend_RequiresKey(t *testing.T) {
	c, _ := scriptedClient(t) // panics on any request
	for _, key := range []string{"", " k", "é", ChildKey("", "buyer"), SlotKey("job", time.Now(), 0), SlotKey("job", time.Time{}, time.Hour)} {
		_, err := c.Send(t.Context(), Message{Key: key})
		if e, ok := errors.AsType[*Error](err); !ok || e.Field != "key" {
			t.Errorf("%q: got %v, want an error for the key", key, err)
		}
	}
}

func TestSend_UntrustedCertificateIsFinal(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	c, _ := New(Config{URL: server.URL, Retry: func(err error, _ time.Duration) bool { t.Errorf("retried %v", err); return false }})
	if _, err := c.Send(t.Context(), Message{Key: "k"}); err == nil || errors.Is(err, ErrMaybeStored) {
		t.Errorf("got %v, want an error that rules out storage", err)
	}
}

func TestDo_DoesNotRepeatAmbiguousWrite(t *testing.T) {
	c, s := scriptedClient(t, reply{status: refused}, reply{status: dropped})
	if _, err := c.Do(t.Context(), Request{Method: http.MethodPost, Path: "/v1/redrives"}); !errors.Is(err, ErrMaybeStored) || len(s.bodies) != 2 {
		t.Errorf("got %v after %d attempts, want ErrMaybeStored after 2", err, len(s.bodies))
	}
}

func TestDo_RejectsMalformedRequest(t *testing.T) {
	c, _ := scriptedClient(t)
	for _, req := range []Request{{Path: ".invalid/"}, {Path: "/%zz"}, {Method: "G T", Path: "/"}} {
		if _, err := c.Do(t.Context(), req); err == nil {
			t.Errorf("%+v: got no error", req)
		}
	}
}

func TestSend_Regions(t *testing.T) {
	const us, eu = "us.invalid Bearer us", "eu.invalid Bearer eu"
	stored := reply{status: 202, body: storedBody}
	moved := func(home string) reply {
		return reply{status: 421, body: `{"code":"wrong_region","url":"http://other.invalid","home":"` + home + `"}`}
	}
	for name, tc := range map[string]struct {
		home    string
		replies []reply
		want    []string
	}{
		"known home":         {"eu", []reply{{status: refused}, stored}, []string{eu, eu}},
		"configured region":  {"", []reply{moved("eu"), {status: 503}, stored}, []string{us, eu, eu}},
		"unlisted region":    {"ap", []reply{moved("ap")}, []string{us}},
		"regions in a cycle": {"", []reply{moved("eu")}, []string{us, eu}},
	} {
		c, s := scriptedClient(t, tc.replies...)
		_, err := c.Send(t.Context(), Message{Key: "k", Home: tc.home})
		if (err == nil) != slices.Contains(tc.replies, stored) || !slices.Equal(s.targets, tc.want) {
			t.Errorf("%s: got %q, %v; want %q", name, s.targets, err, tc.want)
		}
	}
}

func batchReply(results ...string) reply {
	return reply{status: 200, body: `{"results":[` + strings.Join(results, ",") + `]}`}
}

func TestSendBatch_RetriesOnlyUnfinishedMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const invalid = `{"error":{"status":400,"code":"invalid"}}`
		c, s := scriptedClient(t,
			batchReply(storedBody, invalid, `{"error":{"status":503}}`, `{"error":{"status":429,"retry_after":9}}`, `{"error":{"status":421,"home":"eu"}}`),
			batchReply(storedBody),
			batchReply(invalid, storedBody))
		began := time.Now()
		results, err := c.SendBatchJSON(t.Context(), []json.RawMessage{[]byte("0"), []byte("1"), []byte("2"), []byte("3"), []byte("4")})
		want := []string{`{"notifications":[0,1,2,3,4]}`, `{"notifications":[4]}`, `{"notifications":[2,3]}`}
		if !slices.Equal(s.bodies, want) || !strings.HasPrefix(s.targets[1], "eu.") || time.Since(began) < 9*time.Second {
			t.Errorf("got %q to %q in %s, want %q", s.bodies, s.targets, time.Since(began), want)
		}
		for i, r := range results {
			if (r.Err != nil) != (i == 1 || i == 2) || r.ID.IsZero() != (r.Err != nil) || errors.Is(r.Err, ErrMaybeStored) != (i == 2) {
				t.Errorf("message %d: got %+v", i, r)
			}
		}
		if !errors.Is(err, ErrMaybeStored) || !strings.Contains(err.Error(), "2 of 5 messages failed") {
			t.Errorf("got %v, want two failures and ErrMaybeStored", err)
		}
	})
}

func TestSendBatch_SplitsAtLimits(t *testing.T) {
	for _, tc := range []struct{ messages, size, proxyLimit, wantRequests int }{
		{0, 0, maxBatchBytes, 0},
		{2001, 0, maxBatchBytes, 3},
		{17, 250_000, maxBatchBytes, 2},
		{4, 1000, 3000, 3},
	} {
		c, s := scriptedClient(t)
		s.reply = func(_ int, body string) reply {
			if n := strings.Count(body, `"key"`); n <= maxBatchItems && len(body) <= tc.proxyLimit {
				return batchReply(slices.Repeat([]string{storedBody}, n)...)
			}
			return reply{status: 413}
		}
		results, err := c.SendBatch(t.Context(), slices.Repeat([]Message{{Key: "k", Type: strings.Repeat("x", tc.size)}}, tc.messages))
		if err != nil || len(results) != tc.messages || len(s.bodies) != tc.wantRequests {
			t.Errorf("%+v: got %d results from %d requests, %v", tc, len(results), len(s.bodies), err)
		}
	}
}

func TestSendBatch_SendsLargeMessagesIndividually(t *testing.T) {
	for _, tc := range []struct {
		reply             reply
		fails, wholeBatch bool
	}{
		{reply: reply{status: 202, body: storedBody}},
		{reply: reply{status: 413, body: `{"code":"payload_too_large","field":"attachments"}`}, fails: true},
		{reply: reply{status: 401, body: `{"code":"unauthenticated","field":"Authorization"}`}, fails: true, wholeBatch: true},
		{reply: reply{status: 413}, fails: true, wholeBatch: true},
	} {
		c, s := scriptedClient(t, batchReply(storedBody), tc.reply, batchReply(storedBody))
		results, _ := c.SendBatch(t.Context(), []Message{{Key: "a"}, {Key: "large", Type: strings.Repeat("x", maxBatchBytes)}, {Key: "b"}})
		e, failed := errors.AsType[*Error](results[1].Err)
		if results[0].Err != nil || results[2].Err != nil || failed != tc.fails || failed && e.WholeBatch != tc.wholeBatch {
			t.Errorf("%+v: got %+v", tc, results)
		}
		if !strings.HasPrefix(s.bodies[1], `{"key":"large"`) {
			t.Errorf("got the request %.40s, want a single send", s.bodies[1])
		}
	}
}

// stalledHost is a transport on which one host never responds.
type stalledHost struct {
	host   string
	others http.RoundTripper
}

func (s stalledHost) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Host != s.host {
		return s.others.RoundTrip(r)
	}
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestSendBatch_StalledRegionDoesNotFailOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := scriptedClient(t, batchReply(storedBody))
		c.http.Transport = stalledHost{"eu.invalid", s}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		results, _ := c.SendBatch(ctx, []Message{{Key: "a", Home: "eu"}, {Key: "b"}})
		if !errors.Is(results[0].Err, ErrMaybeStored) || results[1].Err != nil {
			t.Errorf("got %v and %v, want only the first message to fail", results[0].Err, results[1].Err)
		}
	})
}

func TestSendFanout_OversizedSharedDataIsNotSent(t *testing.T) {
	c, s := scriptedClient(t, reply{status: 413})
	_, _, err := c.SendFanout(t.Context(), Fanout{Key: "k", Data: map[string]any{"text": strings.Repeat("x", 256<<10)}}, make([]Recipient, 10))
	if e, ok := errors.AsType[*Error](err); !ok || e.Field != "data" || len(s.bodies) > 0 {
		t.Errorf("got %v after %d requests, want an error for data and no request", err, len(s.bodies))
	}
}

// A single send would be no member of the fan-out, so a cancellation would miss it.
func TestSendFanout_LargeRecipientStaysInFanout(t *testing.T) {
	large := Recipient{ID: "large", Attachments: []notifier.Attachment{{Filename: "a.pdf", Content: make([]byte, maxBatchBytes)}}}
	for _, tc := range []struct {
		reply             reply
		fails, wholeBatch bool
	}{
		{reply: batchReply(storedBody)},
		{reply: reply{status: 413, body: `{"code":"request_too_large"}`}, fails: true},
		{reply: reply{status: 409, body: `{"code":"state_conflict"}`}, fails: true, wholeBatch: true},
	} {
		c, s := scriptedClient(t, batchReply(storedBody), tc.reply, batchReply(storedBody))
		_, results, _ := c.SendFanout(t.Context(), Fanout{Key: "k"}, []Recipient{{ID: "a"}, large, {ID: "b"}})
		e, failed := errors.AsType[*Error](results[1].Err)
		if results[0].Err != nil || results[2].Err != nil || failed != tc.fails || failed && e.WholeBatch != tc.wholeBatch {
			t.Errorf("%+v: got %+v", tc, results)
		}
		if !strings.Contains(s.bodies[1], `"recipients":[{"recipient":"large"`) || !strings.Contains(s.bodies[1], `"filename":"a.pdf"`) {
			t.Errorf("got the request %.200s, want a fan-out with the file", s.bodies[1])
		}
	}
}

func TestSendBatch_MalformedResponseIsNeverSuccess(t *testing.T) {
	for _, r := range []reply{batchReply(), batchReply("{}"), batchReply(storedBody, storedBody)} {
		c, _ := scriptedClient(t, r)
		if _, err := c.SendBatch(t.Context(), []Message{{Key: "k"}}); !errors.Is(err, ErrMaybeStored) {
			t.Errorf("%s: got %v, want ErrMaybeStored", r.body, err)
		}
	}
}

func TestNew_RejectsInvalidConfig(t *testing.T) {
	for _, cfg := range []Config{
		{}, {URL: "localhost:8080"}, {URL: "http://a:hunter2@h:70000"}, {URL: "http://h?x"},
		{URL: "http://h", APIKey: "hunter2\nx"}, {URL: "http://h", Regions: map[string]Region{"eu": {}}},
	} {
		if _, err := New(cfg); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%+v: got %v, want an error without the secret", cfg, err)
		}
	}
}

func TestSlotKey_FollowsLocalDays(t *testing.T) {
	zone, err := time.LoadLocation("America/New_York")
	if err != nil {
		t.Fatal(err)
	}
	// Daylight saving time ends on November 1, 2026.
	for at := time.Date(2026, 10, 31, 0, 0, 0, 0, zone); at.Day() != 3; at = at.Add(30 * time.Minute) {
		if got, want := SlotKey("job", at, 24*time.Hour), fmt.Sprintf("job/%sT00:00:00", at.Format(time.DateOnly)); got != want {
			t.Errorf("%s: got %s, want %s", at, got, want)
		}
	}
}

func TestUnknownReasonsAndCauses_PassThrough(t *testing.T) {
	const added = `"reason":"new_reason","cause":"new_cause"`
	c, _ := scriptedClient(t,
		reply{status: 200, body: `{"deliveries":[{` + added + `,"attempts":[{"reason":"of_attempt"}],"receipts":[{"reason":"of_receipt"}]}]}`},
		reply{status: 200, body: `{"events":[{` + added + `}]}`})
	n, err := c.Get(t.Context(), notifier.ID{1})
	if err != nil {
		t.Fatal(err)
	}
	if d := n.Deliveries[0]; d.Reason != "new_reason" || d.Cause != "new_cause" || d.Attempts[0].Reason != "of_attempt" || d.Receipts[0].Reason != "of_receipt" {
		t.Errorf("got the delivery %+v", d)
	}
	page, err := c.Events(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	if e := page.Events[0]; e.Reason != "new_reason" || e.Cause != "new_cause" {
		t.Errorf("got the event %+v", e)
	}
}

// An error quotes only the start of a plain-text response, and nothing of a proxy's HTML page.
func TestParseResponse_QuotesPlainText(t *testing.T) {
	long := strings.Repeat("x", 10*maxForeignDetail)
	for contentType, want := range map[string]string{
		"":                          long[:maxForeignDetail],
		"text/plain; charset=utf-8": long[:maxForeignDetail],
		"text/html":                 "",
	} {
		resp := &http.Response{StatusCode: http.StatusBadRequest, Header: http.Header{"Content-Type": {contentType}}}
		_, err := parseResponse(resp, []byte(long))
		if e, ok := errors.AsType[*Error](err); !ok || e.Detail != want {
			t.Errorf("%q: got %v, want a detail of %d bytes", contentType, err, len(want))
		}
	}
}
