// Package relay forwards records from a Postgres outbox, NATS JetStream or Kafka to a
// notifier server.
//
// A record is acknowledged only after the server accepts it or it is dead-lettered. A
// crash before that redelivers the record, and the producer's idempotency key makes the
// second request a replay. The relay has no state of its own and preserves no order.
package relay

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"github.com/notifier/notifier/client"
)

const (
	batchSize = 100
	// sendTimeout limits a batch's requests to the server. batchTimeout also includes
	// reading and acknowledging the batch.
	sendTimeout  = 30 * time.Second
	batchTimeout = 40 * time.Second
	// failurePause is the pause after a failure of the source or the server.
	failurePause = time.Second
	// idleWait is how long a source waits when it has no records.
	idleWait = 250 * time.Millisecond
)

// Relay forwards the records of one source.
type Relay struct {
	source  Source
	client  *client.Client
	maxAge  time.Duration
	log     *slog.Logger
	metrics *metrics
}

// New returns a relay whose notifications expire at most maxAge after the record's
// creation or send_at. Sources schedule retries per record, so c should not retry.
func New(source Source, c *client.Client, maxAge time.Duration, log *slog.Logger) *Relay {
	return &Relay{source: source, client: c, maxAge: maxAge, log: log, metrics: newMetrics(source, log)}
}

// Run forwards records until ctx ends. It logs and retries all failures.
func (r *Relay) Run(ctx context.Context) {
	for ctx.Err() == nil {
		var pause time.Duration
		// A shutdown interrupts the request, but not the acknowledgements.
		batchCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), batchTimeout)
		err := r.source.process(batchCtx, func(records []record) (verdicts []verdict) {
			verdicts, pause = r.forward(ctx, records)
			r.report(records, verdicts)
			return verdicts
		})
		cancel()
		if err != nil {
			r.metrics.sourceErrors.Inc()
			r.log.Error("source failed", "error", err)
			pause = max(pause, failurePause)
		}
		sleep(ctx, pause)
	}
}

// forward sends records to the server. It returns one verdict per record, and how long to
// pause before the next batch.
func (r *Relay) forward(ctx context.Context, records []record) (verdicts []verdict, pause time.Duration) {
	now := time.Now()
	verdicts = make([]verdict, len(records))
	expiries := make([]time.Time, len(records))
	var bodies []json.RawMessage
	var indexes []int // of each body in records
	for i := range records {
		body, expires, err := records[i].request(now, r.maxAge)
		if err != nil {
			verdicts[i] = verdict{state: dead, reason: reasonText("invalid: " + err.Error())}
			continue
		}
		bodies, indexes, expiries[i] = append(bodies, body), append(indexes, i), expires
	}
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	results, _ := r.client.SendBatchJSON(ctx, bodies) // each result has its own error
	for n, i := range indexes {
		verdicts[i] = judge(results[n], now.Sub(records[i].created), !now.Before(expiries[i]))
	}
	return verdicts, pauseAfter(results)
}

// pauseAfter returns the delay that the server requested, or failurePause if the server
// could not process any message.
func pauseAfter(results []client.Result) (pause time.Duration) {
	failed := len(results) > 0
	for _, result := range results {
		if e, ok := errors.AsType[*client.Error](result.Err); ok {
			pause = max(pause, e.RetryAfter)
		}
		failed = failed && result.Err != nil && rejection(result.Err) == nil
	}
	if failed {
		return max(pause, failurePause)
	}
	return pause
}

// report counts and logs verdicts. Pending records share one log entry per batch.
func (r *Relay) report(records []record, verdicts []verdict) {
	waiting, last := 0, 0
	for i, v := range verdicts {
		r.metrics.observe(&records[i], v)
		switch v.state {
		case accepted:
		case dead:
			r.log.Error("record rejected", "record", records[i].origin, "error", v.reason)
		case pending:
			waiting, last = waiting+1, i
		}
	}
	if waiting > 0 {
		r.log.Warn("records will be retried", "count", waiting, "record", records[last].origin, "error", verdicts[last].reason)
	}
}

// Handler serves /metrics and /healthz.
func (r *Relay) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", r.metrics.handler)
	mux.HandleFunc("GET /healthz", func(http.ResponseWriter, *http.Request) {})
	return mux
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
