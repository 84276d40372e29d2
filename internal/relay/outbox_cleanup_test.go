package relay

import (
	"os"
	"regexp"
	"testing"

	"github.com/notifier/notifier/internal/relay/relaytest"
)

// The manual's statements spare pending rows of any age, and an old row that has only just been dead-lettered.
func TestOutboxCleanup(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/guides/outbox.md")
	check(t, err)
	db := relaytest.NewPostgres(t)
	insert := func(name string, s state, days int) {
		_, err := db.Pool.Exec(t.Context(), `INSERT INTO notifier_outbox (message, state, created_at, due_at)
			SELECT to_json($1::text), $2, t, t FROM (SELECT now() - make_interval(days => $3)) AS past (t)`, name, string(s), days)
		check(t, err)
	}
	insert("just rejected", pending, 100)
	source, err := Open(t.Context(), db.URL(), discardLogger())
	check(t, err)
	defer source.Close()
	check(t, source.processBatch(t.Context(), func([]record) []verdict { return []verdict{{state: dead, reason: "invalid"}} }))
	insert("old pending", pending, 100)
	insert("old dead", dead, 91)
	insert("recent dead", dead, 89)
	insert("old accepted", accepted, 8)
	insert("recent accepted", accepted, 6)

	for range 2 {
		for _, statement := range regexp.MustCompile(`(?m)^DELETE FROM .*`).FindAllString(string(page), -1) {
			_, err := db.Pool.Exec(t.Context(), statement)
			check(t, err)
		}
		var got string
		check(t, db.Pool.QueryRow(t.Context(), `SELECT string_agg(message #>> '{}', ', ' ORDER BY id) FROM notifier_outbox`).Scan(&got))
		if want := "just rejected, old pending, recent dead, recent accepted"; got != want {
			t.Errorf("got the rows %q, want %q", got, want)
		}
	}
}
