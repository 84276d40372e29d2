//go:build measure && unix

package service

import (
	"context"
	"database/sql"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const (
	waitingRows = 300_000
	// maxOverviewTime is in milliseconds.
	maxOverviewTime = 200
)

// The overview of an outage loads quickly although its queue is long, and names the types that wait.
func TestMeasureOutage_SQLite(t *testing.T) {
	p := measuredProject(t, "")
	measuredService(t, p, 0).end()
	fillSQLite(t, p.LedgerFile, waitingRows)
	db, err := sql.Open("sqlite", p.LedgerFile)
	if err != nil {
		t.Fatal(err)
	}
	const requeue = `INSERT INTO queue SELECT nid, ordinal, d, 1, send_order, 0, 'pending', 'backoff', 1, 1, NULL, 'me', 'returned', 0, 0,
		(unixepoch() + 3600) * 1000000, (unixepoch() + 7200) * 1000000, 0, 0, 1, '' FROM outcome; DELETE FROM outcome`
	if _, err := db.ExecContext(t.Context(), requeue); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	measureOutage(t, measuredService(t, p, 0))
}

func TestMeasureOutage_Postgres(t *testing.T) {
	url := servertest.NewPostgres(t, "max_wal_size=8GB").Database(t)
	if _, err := postgres.Migrate(t.Context(), url); err != nil {
		t.Fatal(err)
	}
	p := measuredProject(t, "ledger: "+url+"\nclaims: "+servertest.NewRedis(t).URL()+"\n")
	measuredService(t, p, 0).end()
	fillPostgres(t, url, waitingRows)
	c, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(context.Background())
	const requeue = `INSERT INTO later SELECT lane, nid, ordinal, send_order, false, 'backoff', 1, 'me', 'returned', now(),
		now() + interval '1 hour', now() + interval '2 hours', 30000, 1, 0, 0, 1, '' FROM outcome; TRUNCATE outcome`
	for _, statement := range []string{requeue, `VACUUM (ANALYZE) later`} {
		if _, err := c.Exec(t.Context(), statement); err != nil {
			t.Fatal(err)
		}
	}
	measureOutage(t, measuredService(t, p, 0))
}

// measureOutage stops the receiver, and loads the overview as an open tab would. The CPU times include the background
// count, but not Postgres.
func measureOutage(t *testing.T, m *measured) {
	m.receiver.Close()
	for i := 0; m.ops.AccountViews()[0].State == alarm.AccountWorking; i++ {
		m.send(t, fmt.Sprint("outage-", i))
		time.Sleep(100 * time.Millisecond)
	}
	began, cpu := time.Now(), processCPU(t)
	counts, err := m.stores.ledger.CountWaiting(t.Context(), notifier.ChannelWebhook, "out")
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("one count of %d types: %s, CPU %s", len(counts), time.Since(began), processCPU(t)-cpu)

	var took []float64
	var loadCPU []time.Duration
	cpu = processCPU(t)
	for range rounds {
		before := processCPU(t)
		took = append(took, m.timePage(t, "/"))
		loadCPU = append(loadCPU, processCPU(t)-before)
		time.Sleep(pageEvery)
	}
	t.Logf("overview with %d waiting: first %.1f ms, median %.1f ms, slowest %.1f ms; CPU at most %s per load, and %s in %s",
		waitingRows, took[0], median(took), slices.Max(took), slices.Max(loadCPU), processCPU(t)-cpu, rounds*pageEvery)
	if slices.Max(took) > maxOverviewTime {
		t.Errorf("got load times of %.0f ms, want at most %d", took, maxOverviewTime)
	}
	w := httptest.NewRecorder()
	m.pages.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/", nil))
	if want := "digest (125 waiting)"; !strings.Contains(w.Body.String(), want) {
		t.Errorf("the overview lacks %q: %s", want, w.Body)
	}
}

func processCPU(t *testing.T) time.Duration {
	t.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
