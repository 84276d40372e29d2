//go:build measure

package measure

import (
	"crypto/rand"
	"net/http"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// TestMeasureStorage reports the Postgres bytes per sent push notification, for docs/operations/performance.md.
func TestMeasureStorage(t *testing.T) {
	const total, perBatch = 50_000, 1000
	bin, sim := testkit.Binary(t, "faultpoint"), e2e.StartProviders(t)
	database := servertest.SharedPostgres(t).Database(t)
	dir := e2e.WriteInstallation(t, sim, 512, map[string]string{"note": e2e.QuickPolicy(notifier.OrderClaimFirst, 10)})
	c := e2e.NewCluster(t, bin, dir, 1, database, database, servertest.NewRedis(t).URL())
	sizes := []struct {
		name, query string
		before      int64
	}{
		{name: "idempotency keys", query: `SELECT pg_total_relation_size('idem')`},
		{name: "records", query: `SELECT sum(pg_total_relation_size(oid))::bigint FROM pg_class
			WHERE relkind = 'r' AND relnamespace = 'public'::regnamespace AND relname NOT IN ('idem', 'queue', 'later')`},
		{name: "WAL", query: `SELECT (pg_current_wal_insert_lsn() - '0/0')::bigint`},
	}
	for i := range sizes {
		sizes[i].before = e2e.QueryNumber(t, database, sizes[i].query)
	}
	for first := 1; first < total; first += perBatch {
		messages := e2e.PushMessages(sim, first, perBatch)
		for i := range messages {
			messages[i].Key, messages[i].Data = "shipments/"+rand.Text(), map[string]string{"text": strings.Repeat("x", 100)}
		}
		results := c.Nodes[0].PostBatch(messages)
		for i := range messages {
			if len(results) != perBatch || results[i].Status != http.StatusAccepted {
				t.Fatalf("got %+v", results)
			}
		}
	}
	c.AwaitAllFinished()
	for _, s := range sizes {
		t.Logf("%s: %d bytes per message", s.name, (e2e.QueryNumber(t, database, s.query)-s.before)/total)
	}
}
