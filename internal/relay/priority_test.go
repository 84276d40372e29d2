package relay

import (
	"slices"
	"testing"

	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
)

func TestPostgres_HighPriorityRowsOvertakeABacklog(t *testing.T) {
	t.Parallel()
	db := relaytest.NewPostgres(t)
	insert := func(sql string, args ...any) {
		_, err := db.Pool.Exec(t.Context(), sql, args...)
		check(t, err)
	}
	insert(`INSERT INTO notifier_outbox (message) SELECT json_build_object('key', i::text, 'type', 'code.digest') FROM generate_series(1, $1::int) i`, 3*batchSize)
	insert(`INSERT INTO notifier_outbox (message) VALUES ('{"key":"nul","data":"\u0000"}'), ('{"key":"urgent", "type": "code"}')`)
	insert(`INSERT INTO notifier_outbox (message, due_at) VALUES ('{"key":"held","type":"code"}', now() + '1 hour')`)

	r := newStubServer(t).newRelay(db.URL())
	source := r.source.(*postgresSource)
	t.Cleanup(source.Close)
	takeBatch := func() (bodies []string) {
		check(t, source.processBatch(t.Context(), func(records []record) (verdicts []verdict) {
			for _, r := range records {
				bodies, verdicts = append(bodies, string(r.body)), append(verdicts, verdict{state: accepted})
			}
			return verdicts
		}))
		return bodies
	}
	takeBatch() // a full batch reveals the backlog
	done := make(chan struct{})
	go func() { r.promoteBacklog(t.Context(), source); close(done) }()
	t.Cleanup(func() { <-done })
	var promoted int
	testkit.Eventually(t, "a row is promoted", func() bool {
		check(t, db.Pool.QueryRow(t.Context(), `SELECT count(*) FROM notifier_outbox WHERE due_at = 'epoch'`).Scan(&promoted))
		return promoted > 0
	})
	if found := slices.Contains(takeBatch(), `{"key":"urgent", "type": "code"}`); !found || promoted != 1 {
		t.Errorf("%d rows were promoted, want 1; the urgent row is in the next batch: %v", promoted, found)
	}
}
