package relay

import (
	"strings"
	"testing"
	"time"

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
