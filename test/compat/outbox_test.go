//go:build compat

package compat

import (
	"bytes"
	"os"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/client/outbox"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/servertest"
)

// TestOutbox checks that the relay and outbox.Insert work with a released outbox table, which
// applications do not migrate, and that a new table still has the released columns.
func TestOutbox(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		if !r.outbox {
			continue
		}
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			s := surface{}
			s.addOutboxColumns(t)
			s.relayOutbox(t, r)
			s.compareBaseline(t, r, "outbox.txt")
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

// addRows records the rows of a query that returns one text column.
func (s surface) addRows(t *testing.T, db *pgx.Conn, query string) {
	t.Helper()
	rows, _ := db.Query(t.Context(), query) // CollectRows returns the error
	lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
	must(t, err)
	for _, line := range lines {
		s.add("%s", line)
	}
}

// addOutboxColumns records the columns of a new table, and checks that an application can
// still insert a row with only a message.
func (s surface) addOutboxColumns(t *testing.T) {
	t.Helper()
	schema, err := notifierCommand(t, nil, "relay", "-schema").Output()
	must(t, err)
	db, _ := createOutbox(t, string(schema)+`; INSERT INTO notifier_outbox (message) VALUES ('{}')`)
	s.addRows(t, db, `SELECT concat_ws(' ', 'column', column_name, data_type) FROM information_schema.columns WHERE table_name = 'notifier_outbox'`)
}

// relayOutbox forwards rows from the released table. It records their results, and the relay's metrics and health checks.
func (s surface) relayOutbox(t *testing.T, r release) {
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
	s.addRows(t, db, `SELECT format('row %s: %s notification_id=%s error=%s', message->>'key', state, left(notification_id, 4), error IS NOT NULL) FROM notifier_outbox`)
	monitoring := &service{url: "http://" + listen}
	s.addServedMetrics(t, monitoring, nil)
	for _, request := range []string{"GET /healthz", "GET /statusz"} {
		response, _ := monitoring.sendRequest(t, request, "")
		s.add("%s: %d", request, response.StatusCode)
	}
}
