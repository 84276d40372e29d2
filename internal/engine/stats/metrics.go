package stats

import (
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
)

// Hop is the stage at which a duplicate was detected and stopped.
type Hop string

// Values of the "hop" metric label.
const (
	HopAPI     Hop = "api"     // a request reused an idempotency key
	HopClaim   Hop = "claim"   // another attempt's claim or tombstone stopped this one
	HopReceipt Hop = "receipt" // a provider sent the same receipt again
)

// Cause is the reason why a recipient may get a message twice.
type Cause string

// Values of the "cause" metric label.
const (
	CauseReplyLost   Cause = "reply_lost"     // a provider call had an unknown outcome
	CauseLeaseLapsed Cause = "lease_lapsed"   // a worker did not report an outcome in time
	CauseRewound     Cause = "ledger_rewound" // the ledger lost commits
	CauseOperator    Cause = "operator"       // an operator redrove the delivery
)

// Metrics holds the engine's Prometheus metrics. Other packages update the exported ones
// directly. See newMetrics for their meanings and labels.
type Metrics struct {
	Mismatches, LeasesLapsed, LateOutcomes *prometheus.CounterVec
	CapsDenied, CapsUncounted, CapsDropped *prometheus.CounterVec
	BudgetExhausted, AssertionsFailed      *prometheus.CounterVec
	ReceiptsUnmatched                      prometheus.Counter
	Pauses                                 *prometheus.GaugeVec

	rejected, accepted, attempts, finished      *prometheus.CounterVec
	repeats, possibleRepeats, lookalikeRequests *prometheus.CounterVec
	delivered, segments, recounted, feedback    *prometheus.CounterVec
	likelyLosses, likelyLossesEnded             *prometheus.CounterVec
	effects                                     *prometheus.GaugeVec
	repeatAge, acceptToSend, sendSeconds        *prometheus.HistogramVec

	all collectors
}

// collectors creates metrics and remembers them for registration.
type collectors []prometheus.Collector

func (all *collectors) newCounter(name, help string, labels ...string) *prometheus.CounterVec {
	c := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	*all = append(*all, c)
	return c
}

func (all *collectors) newGauge(name, help string, labels ...string) *prometheus.GaugeVec {
	g := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels)
	*all = append(*all, g)
	return g
}

func (all *collectors) newHistogram(name, help string, buckets []float64, labels ...string) *prometheus.HistogramVec {
	h := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets}, labels)
	*all = append(*all, h)
	return h
}

// newMetrics defines the metrics. Names and help texts are literals, from which docs/reference/metrics.md is generated.
func newMetrics() *Metrics {
	var all collectors
	latencies := prometheus.ExponentialBuckets(0.001, 2, 18)
	// The age buckets extend beyond the longest deduplication window.
	ages := []float64{1, 10, 60, 600, 3600, 6 * 3600, 86400, 3 * 86400, 7 * 86400, 14 * 86400, 31 * 86400}
	m := &Metrics{
		accepted:          all.newCounter("notifier_accepted_total", "Notifications accepted.", "type"),
		repeats:           all.newCounter("notifier_repeats_total", `Duplicates that were stopped. The hop is "api" for requests, "claim" for attempts, or "receipt".`, "hop", "type"),
		rejected:          all.newCounter("notifier_rejected_requests_total", "Sends, batch items and fan-out recipients that were refused with a client error.", "type", "code"),
		Mismatches:        all.newCounter("notifier_fingerprint_mismatches_total", "Requests rejected because their idempotency key was already used for different content.", "type"),
		lookalikeRequests: all.newCounter("notifier_lookalikes_total", "Requests with the same content as a request in the last hour but a different idempotency key. Each node compares only its own requests.", "type"),
		attempts:          all.newCounter("notifier_attempts_total", `Provider requests. The outcome is "sent", "not_sent", "rejected", "invalid_address" or "unknown". A failed live check counts as "not_sent".`, "channel", "account", "outcome", "reason"),
		finished:          all.newCounter("notifier_finished_total", "Deliveries that reached a final state. A delivery is counted again if a receipt changes its state.", "type", "channel", "state", "reason"),
		delivered:         all.newCounter("notifier_delivered_total", "Deliveries that the provider confirmed as delivered.", "channel", "account"),
		recounted:         all.newCounter("notifier_recounted_total", "Times that notifier_finished_total counted a delivery again. Subtract it only from the sum of all states.", "type", "channel"),
		likelyLosses:      all.newCounter("notifier_likely_losses_total", "Deliveries under send_first that have failed so often that they will probably not arrive.", "type", "channel", "reason"),
		likelyLossesEnded: all.newCounter("notifier_likely_losses_ended_total", "Likely losses that notifier_finished_total has counted too.", "type", "channel"),
		feedback:          all.newCounter("notifier_email_feedback_total", `Emails that bounced permanently ("hard_bounce") or were reported as spam ("complaint").`, "account", "kind"),
		possibleRepeats:   all.newCounter("notifier_possible_repeats_total", "Retries that may cause a duplicate because an earlier attempt may have reached the recipient.", "type", "channel", "cause"),
		LeasesLapsed:      all.newCounter("notifier_leases_lapsed_total", "Leases and permits that expired before their worker reported an outcome.", "type", "order"),
		LateOutcomes:      all.newCounter("notifier_late_outcomes_total", "Outcomes reported by a worker that had already lost its lease.", "channel"),
		CapsDenied:        all.newCounter("notifier_caps_denied_total", "Deliveries suppressed, deferred or paused by a frequency cap, and retries denied by its retry counter.", "cap"),
		CapsDropped:       all.newCounter("notifier_caps_dropped_total", "Deliveries suppressed by an address, country or tenant cap.", "type", "cap", "scope"),
		segments:          all.newCounter("notifier_sms_segments_total", "Segments of the SMS that were or may have been sent.", "type", "account", "country"),
		CapsUncounted:     all.newCounter("notifier_caps_uncounted_total", "Attempts that their frequency cap allowed on incomplete counts.", "cap"),
		BudgetExhausted:   all.newCounter("notifier_retry_budget_exhausted_total", "Retries postponed because the retry budget was exhausted.", "channel", "account"),
		AssertionsFailed:  all.newCounter("notifier_assertions_failed_total", "Violations of internal invariants. Any value above 0 indicates a bug.", "assertion"),
		ReceiptsUnmatched: all.newCounter("notifier_receipts_unmatched_total", "Receipts discarded because no matching delivery was found within 72 hours.").WithLabelValues(),
		Pauses:            all.newGauge("notifier_pauses", `Active pauses. The cause is "operator", "ledger_rewound" or "cap".`, "cause"),
		effects:           all.newGauge("notifier_reconciled_deliveries", "Deliveries finished since this process started, by the number of requests that may have arrived. For claim_first, more than 1 is a violation.", "type", "order", "effects"),
		repeatAge:         all.newHistogram("notifier_repeat_age_seconds", "Time between an original request, attempt or receipt and its duplicate.", ages, "hop"),
		acceptToSend:      all.newHistogram("notifier_accept_to_send_seconds", "Time from acceptance, send_at or the end of quiet hours until the first byte is sent to the provider.", latencies, "type"),
		sendSeconds:       all.newHistogram("notifier_send_seconds", "Duration of provider calls.", latencies, "channel", "account"),
	}
	m.all = all
	return m
}

// Register registers all metrics, and any extra collectors, with reg.
func (m *Metrics) Register(reg prometheus.Registerer, extra ...prometheus.Collector) error {
	for _, c := range slices.Concat(m.all, extra) {
		if err := reg.Register(c); err != nil {
			return fmt.Errorf("register metrics: %w", err)
		}
	}
	return nil
}

// RecordDuplicate counts a duplicate that was detected and stopped.
func (m *Metrics) RecordDuplicate(hop Hop, typ string) {
	m.repeats.WithLabelValues(string(hop), typ).Inc()
}

// RecordDuplicateWithAge counts a duplicate that was stopped, and records how long after the
// original it arrived.
func (m *Metrics) RecordDuplicateWithAge(hop Hop, typ string, age time.Duration) {
	m.RecordDuplicate(hop, typ)
	m.repeatAge.WithLabelValues(string(hop)).Observe(max(0, age).Seconds())
}

// RecordPossibleDuplicate counts a message that its recipient may get twice.
func (m *Metrics) RecordPossibleDuplicate(typ string, ch notifier.Channel, cause Cause) {
	m.possibleRepeats.WithLabelValues(typ, string(ch), string(cause)).Inc()
}
