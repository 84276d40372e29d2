//go:build measure

package measure

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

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

// TestMeasureStorage_Newsletter compares the stored size of a scheduled 60 KB newsletter with that of a one-line email.
func TestMeasureStorage_Newsletter(t *testing.T) {
	const perBatch, batches, maxRatio = 1000, 5, 2
	bin, sim := testkit.Binary(t), e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 0)})
	e2e.AddNewsletter(t, dir)
	database := e2e.LedgerDatabase(t)
	embedded := e2e.NewServer(t, bin, dir)
	shared := e2e.NewCluster(t, bin, dir, 1, database, database, servertest.NewRedis(t).URL()).Nodes[0]
	embedded.Start()
	for _, l := range []struct {
		name   string
		server *e2e.Server
		size   func() int64
	}{
		{"SQLite", embedded, func() int64 {
			embedded.Stop() // empties the write-ahead log
			defer embedded.Start()
			info, err := os.Stat(embedded.LedgerPath())
			e2e.RequireNoError(t, err)
			return info.Size()
		}},
		{"Postgres", shared, func() int64 { return e2e.QueryNumber(t, database, `SELECT pg_database_size(current_database())`) }},
	} {
		sizes, next := map[string]int64{}, 0
		for _, typ := range []string{"note", "news"} {
			before := l.size()
			for range batches {
				messages := make([]e2e.Message, perBatch)
				for i := range messages {
					next++
					messages[i] = e2e.MessageTo(sim, typ, "email", next)
					messages[i].Data["text"] = fmt.Sprint("Reader", next)
					messages[i].SendAt = time.Now().Add(time.Hour)
				}
				l.server.MustSendBatch(messages)
			}
			sizes[typ] = (l.size() - before) / (perBatch * batches)
		}
		t.Logf("%s: a newsletter takes %d bytes, and a one-line email %d (× %.2f)", l.name, sizes["news"], sizes["note"], float64(sizes["news"])/float64(sizes["note"]))
		if sizes["news"] > maxRatio*sizes["note"] {
			t.Errorf("%s: want at most × %d", l.name, maxRatio)
		}
	}
}
