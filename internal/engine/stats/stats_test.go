package stats

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestRecordAttempt_CountsSegmentsByCountry(t *testing.T) {
	t.Parallel()
	for name, terms := range map[string]notifier.Terms{
		"accepted by this release":       {Segments: 2, Country: "JM"},
		"accepted by an earlier release": {},
	} {
		r := New(store.New(new(fakeTallier)), "me", false, slog.New(slog.DiscardHandler))
		l := &ledger.Leased{Delivery: notifier.Delivery{
			Type:    "reminder",
			Lane:    notifier.Lane{Channel: notifier.ChannelSMS, Account: "main"},
			Address: notifier.Address{Value: "+18765550123"},
			Content: notifier.Content(`{"segments": 2}`),
			Terms:   terms,
		}}
		for _, outcome := range []notifier.Outcome{notifier.OutcomeNotSent, notifier.OutcomeUnknown, notifier.OutcomeSent} {
			r.RecordAttempt(l, &channels.Result{Outcome: outcome}, time.Now(), time.Time{})
		}
		registry := prometheus.NewRegistry()
		registry.MustRegister(r.segments)
		families, err := registry.Gather()
		if err != nil || len(families) != 1 {
			t.Fatalf("%s: got %v, %v; want one metric", name, families, err)
		}
		got := families[0].GetMetric()[0]
		if got.GetCounter().GetValue() != 4 || !strings.Contains(got.String(), `"JM"`) {
			t.Errorf("%s: got %v, want 4 segments to JM from the two attempts that may have been sent", name, got)
		}
	}
}
