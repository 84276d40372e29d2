package stats

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/storage/tally"
)

// A late receipt changes the state in the dashboard's counts, but does not add to the metric of possible sends.
func TestRecordEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := enginetest.New(t, sqlite.Open)
		var log strings.Builder
		r, reg := New(f.Ledger, enginetest.Owner, true, slog.New(slog.NewTextHandler(&log, nil))), prometheus.NewRegistry()
		enginetest.Must(t, r.Register(reg))
		d := &f.Unknown("k").Delivery
		ended, stop := r.Watch(d.ID.Notification)
		defer stop()

		end := EndOf(d, notifier.StateUnknown, notifier.ReasonReplyLost)
		end.LastEffect, end.ProviderStatus = true, "500 cannot reach "+enginetest.Address
		r.RecordEnd(&end)
		<-ended
		end = EndOf(d, notifier.StateDelivered, notifier.ReasonNone)
		end.Previous = r.PreviousState(t.Context(), d.ID, true)
		r.RecordEnd(&end)
		r.Flush(t.Context())

		if got := log.String(); strings.Count(got, "delivery ended") != 1 || strings.Contains(got, enginetest.Address) {
			t.Errorf("got log %q, want one line without the address", got)
		}
		got := map[string]float64{}
		stored, err := f.Ledger.Tallies(t.Context(), tally.Activity(d.Tenant), time.Now().Add(-time.Hour), time.Minute)
		enginetest.Must(t, err)
		for _, count := range stored {
			if count.Metric == tally.Deliveries {
				got[string(count.State)] += float64(count.Count)
			}
		}
		families, err := reg.Gather()
		enginetest.Must(t, err)
		for _, family := range families {
			for _, m := range family.GetMetric() {
				if v := m.GetCounter().GetValue() + m.GetGauge().GetValue(); v != 0 {
					got[family.GetName()] += v
				}
			}
		}
		want := map[string]float64{"sent": 1, "delivered": 1, "notifier_delivered_total": 1, "notifier_finished_total": 2,
			"notifier_recounted_total": 1, "notifier_reconciled_deliveries": 1}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("tallies and metrics (-want +got):\n%s", diff)
		}
	})
}
