package stats

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/job"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

// failingBacklog fails to count the backlog while err is set.
type failingBacklog struct {
	BacklogReader
	err error
}

func (f *failingBacklog) Backlog(ctx context.Context) ([]ledger.Backlog, error) {
	if f.err != nil {
		return nil, f.err
	}
	return f.BacklogReader.Backlog(ctx)
}

// A node that cannot read the ledger must not report that deliveries wait ever longer.
func TestBacklogCollector_AgeStopsWhileTheLedgerFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := enginetest.New(t, sqlite.Open)
		reader, reg := &failingBacklog{BacklogReader: f.Ledger}, prometheus.NewRegistry()
		var reported error
		report := func(j job.Job, err error) {
			if j.Name == "count of queued deliveries" {
				reported = err
			}
		}
		enginetest.Must(t, reg.Register(NewBacklogCollector(reader, f.Ledger, report)))
		f.Accept("k")
		unavailable := errors.New("unavailable")
		for i, step := range []struct {
			err  error
			want float64
		}{{nil, 10}, {unavailable, 20}, {unavailable, 20}, {nil, 40}} {
			time.Sleep(10 * time.Second)
			reader.err = step.err
			families, err := reg.Gather()
			enginetest.Must(t, err)
			if !errors.Is(reported, step.err) {
				t.Errorf("scrape %d: reported %v, want %v", i, reported, step.err)
			}
			var got float64
			for _, family := range families {
				if family.GetName() == "notifier_oldest_due_seconds" {
					got = family.GetMetric()[0].GetGauge().GetValue()
				}
			}
			if got != step.want {
				t.Errorf("scrape %d: got %v s, want %v s", i, got, step.want)
			}
		}
	})
}
