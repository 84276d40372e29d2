//go:build measure

package postgres_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/job"
)

// TestMeasure_Housekeeping runs two jobs on their own schedule until they have caught up with a backlog.
func TestMeasure_Housekeeping(t *testing.T) {
	const rows, perBatch = 300_000, 1000
	d := newSteppedDatabase(t)
	l := d.openNode()
	for i := range rows / perBatch {
		d.setClock(time.Duration(i) * 50 * time.Millisecond)
		sendIntents(t, l, newIntents(fmt.Sprint(i), perBatch, notifier.OrderSendFirst))
	}
	lastAccepted := d.now().UnixMilli()
	d.setClock(5 * 24 * time.Hour)
	conn := connectDirectly(t, d.url)
	for _, c := range []struct {
		job, isDone string
		minRate     float64
	}{
		{job.Indexing, fmt.Sprintf(`SELECT EXISTS (SELECT FROM directory WHERE page = 0 AND until > %d)`, lastAccepted), 16_400},
		{job.KeyDeletion, `SELECT (SELECT key FROM idem ORDER BY tenant DESC, key DESC LIMIT 1) IS NULL AND NOT EXISTS (SELECT FROM idem)`, 20_000},
	} {
		jobs := slices.DeleteFunc(l.Housekeeping(), func(j job.Job) bool { return j.Name != c.job })
		ctx, stop := context.WithCancel(t.Context())
		began := time.Now()
		go func() {
			defer stop()
			for done := false; !done && conn.QueryRow(ctx, c.isDone).Scan(&done) == nil; {
				time.Sleep(100 * time.Millisecond)
			}
		}()
		job.Run(ctx, func(_ job.Job, err error) { d.must(nil, err) }, jobs...)
		rate := rows / time.Since(began).Seconds()
		var done bool
		d.must(nil, conn.QueryRow(t.Context(), c.isDone).Scan(&done))
		t.Logf("%s: %.0f notifications per second", c.job, rate)
		if !done || rate < c.minRate {
			t.Errorf("%s: done is %t; want at least %.0f per second", c.job, done, c.minRate)
		}
	}
}
