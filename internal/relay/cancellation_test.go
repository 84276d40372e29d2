package relay

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/relay/relaytest"
)

// The server gets no deadline for a cancellation. Only a broker, which cannot skip a record, stops retrying a rejected one.
func TestRecord_CancellationHasNoDeadline(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)
	for _, holdable := range []bool{true, false} {
		r := record{body: []byte(`{"key":"k","cancel":true}`), created: now.AddDate(-1, 0, 0), holdable: holdable}
		m, err := r.toMessage(now, Config{MaxAge: time.Hour})
		check(t, err)
		if body := string(m.fields.encode()); strings.Contains(body, "expires_at") || m.expires.After(now) != holdable {
			t.Errorf("holdable %t: got %s, retried until %v", holdable, body, m.expires)
		}
	}
}

// A URL is rejected before any connection, so the hosts under .invalid are never resolved.
func TestOpenLocalOutbox_RejectsOtherHosts(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		"postgres://db.invalid/app":                "loopback",
		"postgres://127.0.0.1,db.invalid/app":      "loopback",
		"postgres://127.0.0.1/app?host=db.invalid": "loopback",
		"postgres://localhost.db.invalid/app":      "loopback",
		"nats://broker.invalid/STREAM":             "postgres",
	} {
		if _, err := OpenLocalOutbox(t.Context(), url, discardLogger()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error about %s", url, err, want)
		}
	}
	source, err := OpenLocalOutbox(t.Context(), relaytest.NewPostgres(t).URL(), discardLogger())
	check(t, err)
	source.Close()
}

// A message waits for its own cancellation. Other messages do not.
func TestSendMessages_WaitsForItsCancellation(t *testing.T) {
	t.Parallel()
	s := newStubServer(t)
	c, err := client.New(client.Config{URL: s.url, Retry: func(error, time.Duration) bool { return false }})
	check(t, err)
	r := &Relay{client: c}
	send := func() (messages []*message) {
		for _, body := range []string{
			`{"key": "stopped", "recipient": "u_1", "entity": "e", "version": 1}`,
			`{"key": "cancel", "recipient": "u_1", "entity": "e", "version": 2, "cancel": true}`,
			`{"key": "higher", "recipient": "u_1", "entity": "e", "version": 3}`,
			`{"key": "other", "recipient": "u_2", "entity": "e", "version": 1}`,
		} {
			fields, err := parseObject([]byte(body))
			check(t, err)
			messages = append(messages, &message{fields: fields})
		}
		r.sendMessages(t.Context(), messages)
		return messages
	}

	s.setError("cancel", `{"status": 429, "code": "rate_limited"}`)
	if send()[0].result.Err == nil {
		t.Error("the stopped message has no error, so it would not be retried")
	}
	s.wantNoAttempt("stopped")
	s.awaitAccepted("higher", "other")

	s.setError("cancel", "")
	send()
	s.awaitAccepted("cancel", "stopped")
}
