package relay

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/relay/relaytest"
)

func TestPostgres_OldCancellationIsForwarded(t *testing.T) {
	t.Parallel()
	db := relaytest.NewPostgres(t)
	_, err := db.Pool.Exec(t.Context(), `INSERT INTO notifier_outbox (message, created_at) VALUES
		('{"key":"message"}', now() - interval '1 year'), ('{"key":"cancellation","cancel":true}', now() - interval '1 year')`)
	check(t, err)
	server := newStubServer(t)
	source, _ := server.startRelay(db.URL())
	server.awaitAccepted("cancellation")
	awaitNoLag(t, source)
	server.wantNoAttempt("message")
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
