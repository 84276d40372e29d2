//go:build compat

package upgrade

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/client/outbox"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// TestOutbox checks that the relay and outbox.Insert work with a released outbox table, which
// applications do not migrate.
func TestOutbox(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		if !r.outbox {
			continue
		}
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			db, _ := relayOutbox(t, r)
			got := queryLines(t, db, `SELECT format('%s: %s notification_id=%s error=%s', message->>'key', state, left(notification_id, 4), error IS NOT NULL)
				FROM notifier_outbox ORDER BY id`)
			want := []string{
				"from-sql: accepted notification_id=ntf_ error=f",
				"invalid: dead notification_id= error=t",
				"from-go: accepted notification_id=ntf_ error=f",
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("rows (-want +got):\n%s", diff)
			}
		})
	}
}

func createOutbox(t *testing.T, schema string) (db *pgx.Conn, url string) {
	t.Helper()
	url = servertest.SharedPostgres(t).Database(t)
	db, err := pgx.Connect(t.Context(), url)
	must(t, err)
	t.Cleanup(func() { _ = db.Close(t.Context()) })
	_, err = db.Exec(t.Context(), schema)
	must(t, err)
	return db, url
}

// queryLines returns the rows of a query that selects one text column.
func queryLines(t *testing.T, db *pgx.Conn, query string) []string {
	t.Helper()
	rows, _ := db.Query(t.Context(), query) // CollectRows returns the error
	lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
	must(t, err)
	return lines
}

// addRelay records the columns of a new outbox table, and the relay's metrics and health checks. It also checks that an
// application can still insert a row with only a message.
func (s surface) addRelay(t *testing.T) {
	t.Helper()
	schema, err := notifierCommand(t, nil, "relay", "-schema").Output()
	must(t, err)
	db, _ := createOutbox(t, string(schema)+`; INSERT INTO notifier_outbox (message) VALUES ('{}')`)
	for _, column := range queryLines(t, db, `SELECT column_name || ' ' || data_type FROM information_schema.columns WHERE table_name = 'notifier_outbox'`) {
		s.add("outbox column %s", column)
	}

	_, monitoring := relayOutbox(t, releases[slices.IndexFunc(releases, func(r release) bool { return r.outbox })])
	relay := surface{}
	relay.addServedMetrics(t, monitoring, nil)
	for _, request := range []string{"GET /healthz", "GET /statusz"} {
		response, _ := monitoring.sendRequest(t, request, "")
		relay.add("%s: %d", request, response.StatusCode)
	}
	for line := range relay {
		s.add("relay %s", line)
	}
}

// relayOutbox fills the release's outbox table, and starts a relay. It returns when no row is pending.
func relayOutbox(t *testing.T, r release) (db *pgx.Conn, monitoring *service) {
	t.Helper()
	schema, err := os.ReadFile(r.file("outbox.sql"))
	must(t, err)
	db, url := createOutbox(t, string(schema)+`INSERT INTO notifier_outbox (message) VALUES
		('{"key": "from-sql", "type": "fx_news", "recipient": "u_1", "to": {"email": [{"address": "ann@example.com"}]}, "data": {"n": "1"}}'),
		('{"key": "invalid", "type": "fx_news"}')`)
	must(t, pgx.BeginFunc(t.Context(), db, func(tx pgx.Tx) error {
		return outbox.Insert(t.Context(), tx, client.Message{Key: "from-go", Type: "fx_news", Recipient: "u_2",
			To: client.To{Email: []client.Email{{Address: "bob@example.com"}}}, Data: map[string]any{"n": "2"}})
	}))

	listen := testkit.FreeAddress(t)
	relay := notifierCommand(t, []string{"NOTIFIER_API_KEY=" + r.key}, "relay", "-source", url, "-server", openSQLite(t, r).url, "-listen", listen)
	var log bytes.Buffer
	relay.Stderr = &log
	must(t, servertest.Start(relay))
	t.Cleanup(func() {
		_ = relay.Process.Kill()
		if err := relay.Wait(); t.Failed() {
			t.Logf("relay: %v\n%s", err, &log)
		}
	})
	testkit.Eventually(t, "no row is pending", func() bool {
		var pending int
		must(t, db.QueryRow(t.Context(), `SELECT count(*) FROM notifier_outbox WHERE state = 'pending'`).Scan(&pending))
		return pending == 0
	})
	return db, &service{url: "http://" + listen}
}
