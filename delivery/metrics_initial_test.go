package delivery

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
)

type emptyLedger struct{ store.Database }

func (emptyLedger) Backlog(context.Context) ([]ledger.Backlog, error)   { return nil, nil }
func (emptyLedger) Unknowns(context.Context) ([]ledger.Unknowns, error) { return nil, nil }

// Series are initialized for the final states and reasons that a policy can produce.
func TestMetrics_FinalStatesStartAtZero(t *testing.T) {
	t.Parallel()
	for policy, want := range map[string][]string{
		"order: claim_first\nchannels: [{channel: apns}]\n": {
			"dead attempts_used", "dead bad_content", "expired too_late", "rejected bad_content", "rejected forbidden_address", "rejected invalid_address",
			"rejected refused", "sent ",
			"unknown provider_error", "unknown reply_lost", "unknown time_out", "unknown worker_lost",
		},
		"order: send_first\nexpires_after: 1h\nchannels: [{channel: webhook}]\n": {
			"dead attempts_used", "dead bad_content", "expired too_late", "rejected bad_content", "rejected forbidden_address", "rejected invalid_address",
			"rejected refused", "sent ", "unknown unknowns_used",
		},
		"order: send_first\nexpires_after: 1h\nunknown: stop\nchannels: [{channel: sms}]\n": {
			"dead attempts_used", "dead bad_content", "expired too_late", "rejected bad_content", "rejected forbidden_address", "rejected invalid_address",
			"rejected refused", "sent ",
			"unknown provider_error", "unknown reply_lost", "unknown time_out", "unknown unknowns_used", "unknown worker_lost",
		},
	} {
		reg := prometheus.NewRegistry()
		if _, err := newEngineWithoutContent(Config{Ledger: store.NewHandle(emptyLedger{}), Policies: loadPolicy(t, "note", policy), Registerer: reg}); err != nil {
			t.Fatal(err)
		}
		families, err := reg.Gather()
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, f := range families {
			if f.GetName() != "notifier_finished_total" {
				continue
			}
			for _, m := range f.GetMetric() {
				labels := map[string]string{}
				for _, l := range m.GetLabel() {
					labels[l.GetName()] = l.GetValue()
				}
				got = append(got, labels["state"]+" "+labels["reason"])
			}
		}
		slices.Sort(got)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s(-want +got):\n%s", strings.TrimSpace(policy), diff)
		}
	}
}
