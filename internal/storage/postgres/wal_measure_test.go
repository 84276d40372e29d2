//go:build measure

package postgres_test

import (
	"crypto/md5"
	"fmt"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// After a checkpoint, Postgres logs each index page in full when it first changes. Ordered idempotency keys share
// pages, whereas random ones do not.
func TestMeasure_KeyOrder(t *testing.T) {
	const stored, messages, batch = 1_000_000, 2000, 100
	server := servertest.NewPostgres(t, "full_page_writes=on", "autovacuum=off")
	for _, keys := range []struct {
		name, sql string
		key       func(i int) string
	}{
		{"ordered", `lpad(i::text, 32, '0')`, func(i int) string { return fmt.Sprintf("%032d", i) }},
		{"random", `md5(i::text)`, func(i int) string { return fmt.Sprintf("%x", md5.Sum(fmt.Append(nil, i))) }},
	} {
		url := createMigratedDatabase(t, server)
		l, conn := openTestLedger(t, url), connectDirectly(t, url)
		execSQL(t, url, fmt.Sprintf(`INSERT INTO idem SELECT 'shop', %s, gen_random_uuid(), 'infinity' FROM generate_series(1, %d) i`, keys.sql, stored))
		execSQL(t, url, `CHECKPOINT`)
		position := func() (bytes int64) {
			if err := conn.QueryRow(t.Context(), `SELECT (pg_current_wal_insert_lsn() - '0/0')::bigint`).Scan(&bytes); err != nil {
				t.Fatal(err)
			}
			return bytes
		}
		before := position()
		for from := 1; from <= messages; from += batch {
			intents := newIntents("key", batch, notifier.OrderClaimFirst)
			for i := range intents {
				intents[i].Key = keys.key(stored + from + i)
			}
			sendIntents(t, l, intents)
		}
		t.Logf("%s keys: %d bytes of WAL per message", keys.name, (position()-before)/messages)
	}
}
