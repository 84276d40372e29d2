//go:build measure

package measure

import (
	"flag"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

var snapshotSize = flag.Int("snapshot.messages", 100_000, "the size of the campaign in TestMeasureSnapshot")

// TestMeasureSnapshot compares Postgres's CPU time for a scheduled campaign during a dump, whose snapshot keeps every
// finished queue row, with that for the same campaign without one. The two run at the same time, on separate servers, so
// that other load affects both equally.
func TestMeasureSnapshot(t *testing.T) {
	const maxRatio = 1.5
	free, held := newCampaign(t), newCampaign(t)
	// The campaigns become due at one time, which must be late enough to follow this update.
	due := time.Now().Add(5*time.Second + time.Duration(*snapshotSize)*100*time.Microsecond)
	for _, c := range []*campaign{free, held} {
		e2e.ExecSQL(t, c.Database, `UPDATE later SET due = '`+due.Format(time.RFC3339Nano)+`'`, `VACUUM FULL later`, `VACUUM ANALYZE`, `CHECKPOINT`)
	}
	dump, err := pgx.Connect(t.Context(), held.Database)
	e2e.RequireNoError(t, err)
	defer dump.Close(t.Context())
	_, err = dump.Exec(t.Context(), `BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM meta`)
	e2e.RequireNoError(t, err)
	time.Sleep(time.Until(due))

	var running sync.WaitGroup
	running.Go(free.measure)
	running.Go(held.measure)
	running.Wait()
	ratio := float64(held.cost) / float64(free.cost)
	t.Logf("Postgres used %s per message behind a snapshot, and %s without one (× %.2f)", held.cost, free.cost, ratio)
	if ratio > maxRatio {
		t.Errorf("want at most × %.1f", maxRatio)
	}
}

// campaign is a node with its own Postgres, and scheduled pushes.
type campaign struct {
	*e2e.Cluster
	postgres *servertest.Postgres
	received atomic.Int64
	cost     time.Duration
}

func newCampaign(t *testing.T) *campaign {
	c := &campaign{postgres: servertest.NewPostgres(t)}
	sim, database := e2e.StartProviders(t), c.postgres.Database(t)
	sim.Watch(func(*simulate.Request) { c.received.Add(1) })
	dir := e2e.WriteInstallation(t, sim, 400, map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 0)})
	c.Cluster = e2e.NewCluster(t, testkit.Binary(t), dir, 1, database, database, servertest.NewRedis(t).URL())
	for first := 0; first < *snapshotSize; first += 1000 {
		messages := e2e.PushMessages(sim, first, min(1000, *snapshotSize-first))
		for i := range messages {
			messages[i].SendAt = time.Now().Add(time.Hour)
		}
		c.Nodes[0].MustSendBatch(messages)
	}
	return c
}

// measure sets cost to Postgres's CPU time per message, from now until the provider has every message.
func (c *campaign) measure() {
	before := e2e.CPUTimeOf(c.T, []int{c.postgres.Pid()})
	for c.received.Load() < int64(*snapshotSize) {
		time.Sleep(50 * time.Millisecond)
	}
	c.cost = (e2e.CPUTimeOf(c.T, []int{c.postgres.Pid()}) - before) / time.Duration(*snapshotSize)
}
