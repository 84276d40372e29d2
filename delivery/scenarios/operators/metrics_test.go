package operators

import (
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
	"github.com/notifier/notifier/policy"
)

// meteredWorld is a world with a metrics registry and the API's request-handling layer.
type meteredWorld struct {
	*deliverytest.World
	desk *calls.Service
}

// Each metric changes when its event occurs. Counters must exist at 0 beforehand, because
// Prometheus sees no increase in one that first appears as 1.
func TestMetrics_EachChangesOnItsEvent(t *testing.T) {
	t.Parallel()
	for _, row := range metricRows {
		t.Run(row.name+" "+row.label, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				reg := prometheus.NewRegistry()
				var was float64
				row.event(t, func(opts ...deliverytest.Option) *meteredWorld {
					w := deliverytest.NewWorld(t, append(opts, deliverytest.WithRegistry(reg))...)
					m := &meteredWorld{w, calls.NewService(calls.Config{Log: slog.New(slog.DiscardHandler), Accepter: w.Engine, Registerer: reg})}
					var series int
					was, series = deliverytest.ReadMetric(t, reg, row.name, row.label)
					if series == 0 && !slices.Contains(ledgerGauges, row.name) && !slices.Contains(createdOnUse, row.name) {
						t.Errorf("%s with label %q does not exist before its event", row.name, row.label)
					}
					return m
				})
				testkit.Eventually(t, row.name+" moves", func() bool {
					is, _ := deliverytest.ReadMetric(t, reg, row.name, row.label)
					return is != was
				})
				wantKnownLabels(t, reg)
			})
		})
	}
}

// ledgerGauges are computed from the ledger and have no series while it is empty.
var ledgerGauges = []string{"notifier_deliveries", "notifier_oldest_due_seconds", "notifier_queue_delay_seconds", "notifier_unknown_deliveries", "notifier_unknown_oldest_seconds"}

// createdOnUse are the metrics with a series per tenant or country, which are too many to create in advance.
var createdOnUse = []string{"notifier_cap_usage_ratio", "notifier_cap_pause_expiry_timestamp_seconds", "notifier_sms_segments_total"}

// Every metric must have a test case in metricRows.
func TestMetrics_EachHasARow(t *testing.T) {
	t.Parallel()
	reg := prometheus.NewRegistry()
	if _, err := delivery.New(delivery.Config{Policies: new(policy.Set), Registerer: reg}); err != nil {
		t.Fatal(err)
	}
	calls.NewService(calls.Config{Log: slog.New(slog.DiscardHandler), Registerer: reg})
	found := make(chan *prometheus.Desc)
	go func() { reg.Describe(found); close(found) }()
	there, rows := map[string]bool{}, map[string]bool{}
	for d := range found {
		there[regexp.MustCompile(`fqName: "([^"]+)"`).FindStringSubmatch(d.String())[1]] = true
	}
	for _, row := range metricRows {
		rows[row.name] = true
	}
	if diff := cmp.Diff(there, rows); diff != "" {
		t.Errorf("metrics, and rows of metricRows (-metrics +rows):\n%s", diff)
	}
}

// wantKnownLabels checks that label values are constants or configured names. Values taken
// from requests would let clients create unlimited series.
func wantKnownLabels(t *testing.T, reg *prometheus.Registry) {
	t.Helper()
	known := map[string][]string{
		"type": {"alert", "nudge", "unknown"}, "account": {"shop", "other"}, "backup": {"other"}, "cap": {"one"},
		"tenant": {"default"}, "scope": {"tenant"}, "country": {"JM"}, "kind": {"hard_bounce", "complaint"},
		"channel": toStrings(notifier.AllChannels()), "state": toStrings(notifier.AllStates()),
		"reason":  append(toStrings(slices.Concat(notifier.AllWaitReasons(), notifier.AllEndReasons(), notifier.AllAttemptReasons())), ""),
		"outcome": {"unknown", "sent", "rejected", "invalid_address", "not_sent"},
		"order":   {"claim_first", "send_first"}, "effects": {"0", "1", "2", "more"},
		"code": strings.Fields(`key_required key_reused invalid unknown_field unsupported_field data_missing template_failed no_address forbidden
			state_conflict version_conflict request_too_large payload_too_large wrong_region rate_limited unknown_type unauthenticated unsupported_media_type
			internal ledger_unavailable overloaded key_busy`),
		"source":    {"http", "grpc", "item", "receipt", "unsubscribe", "dashboard"},
		"priority":  {"high", "normal", "bulk"},
		"hop":       {"api", "claim", "receipt"},
		"cause":     append(toStrings(notifier.AllPauseCauses()), "reply_lost", "lease_lapsed", "ledger_rewound", "operator"),
		"assertion": {"hidden_resend", "permit_twice", "call_without_permit", "late_first_byte", "claim_conflict", "unasked_answer"},
		"part": {"redis", "redis_refuses", "redis_config", "ledger_config", "ledger_failing", "job_failing", "ledger_grants", "ledger_unavailable", "journal", "redis_data_lost", "caps_rebuilding", "paused", "ledger_rewound",
			"account:apns.shop"},
	}
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			for _, l := range m.GetLabel() {
				if !slices.Contains(known[l.GetName()], l.GetValue()) {
					t.Errorf("%s has the label %s=%q, want one of %s", f.GetName(), l.GetName(), l.GetValue(), strings.Join(known[l.GetName()], ", "))
				}
			}
		}
	}
}

func toStrings[W ~string](all []W) []string {
	out := make([]string, len(all))
	for i, w := range all {
		out[i] = string(w)
	}
	return out
}
