//go:build measure

package postgres_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// fillSQL fills today's partitions with sent deliveries, in time order.
var fillSQL = []string{
	`CREATE TEMPORARY TABLE filled AS SELECT (lpad(to_hex(day + i * ((now - day) / $1)), 12, '0') || '70008' || lpad(to_hex(i), 15, '0'))::uuid AS nid,
			i, to_timestamp((day + i * ((now - day) / $1)) / 1000.0) AS at
		FROM (SELECT (extract(epoch FROM date_trunc('day', now() AT TIME ZONE 'UTC')) * 1000)::bigint AS day,
			(extract(epoch FROM now()) * 1000)::bigint AS now) t, generate_series(0, $1 - 1) AS i`,
	`INSERT INTO idem (tenant, key, nid, keep_until) SELECT 'shop', 'filled-' || i, nid, at + interval '72 hours' FROM filled`,
	`INSERT INTO notification (nid, accepted_at, policy, deliveries, tenant, key, recipient, fingerprint, parts)
		SELECT nid, at, 1, 1, 'shop', 'filled-' || i, 'u_' || i, sha256('x'), '\x00' FROM filled`,
	`INSERT INTO delivery (nid, send_at, ordinal, terms, lane, caps, address, content, effect_key)
		SELECT nid, at, 0, 1, 1, '', '\x7431', '{"title":"Your order left"}', '\x7431' FROM filled`,
	`INSERT INTO outcome (nid, ordinal, lane, send_order, state, reason, fence, owner, closed, tries, maybe, finished_at, called, outcome, attempt_reason,
			provider_status, provider_id, started_at, unit)
		SELECT nid, 0, 1, 'send_first', 'sent', '', 1, 'me', 'complete', 0, 0, at, true, 'sent', '', '200', 'p', at, 1 FROM filled`,
	`DROP TABLE filled`,
	`VACUUM (ANALYZE) idem, notification, delivery, outcome`,
}

// filledLedger is a ledger with a given number of sent deliveries, and its measurements.
type filledLedger struct {
	rows  int
	l     *postgres.Ledger
	rates []float64
	cpu   []float64
}

func newFilledLedger(t *testing.T, server *servertest.Postgres, rows int) *filledLedger {
	t.Helper()
	url := createMigratedDatabase(t, server)
	l := openTestLedger(t, url)
	deliverInBatches(t, l, notifier.OrderClaimFirst, "first", 1000) // creates the lookup rows that fillSQL refers to
	c, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(context.Background())
	began := time.Now()
	for i, sql := range fillSQL {
		var args []any
		if i == 0 {
			args = append(args, pgx.QueryExecModeSimpleProtocol, int64(rows))
		}
		if _, err := c.Exec(t.Context(), sql, args...); err != nil {
			t.Fatalf("fill the ledger: %v", err)
		}
	}
	t.Logf("%d rows filled in after %s", rows, time.Since(began).Round(time.Second))
	return &filledLedger{rows: rows, l: l}
}

// The cost of a delivery does not grow with the ledger. The two ledgers alternate, so that background
// load affects both.
func TestMeasure_LargeLedger(t *testing.T) {
	const rounds, size, fewer = 10, 20_000, 1_000_000
	server := servertest.NewPostgres(t, "max_wal_size=16GB", "checkpoint_timeout=30min", "wal_compression=lz4", "shared_buffers=1GB")
	ledgers := []*filledLedger{newFilledLedger(t, server, fewer), newFilledLedger(t, server, 10*fewer)}
	maintenance, err := pgx.Connect(t.Context(), server.URL())
	if err != nil {
		t.Fatal(err)
	}
	defer maintenance.Close(context.Background())
	if _, err := maintenance.Exec(t.Context(), `CHECKPOINT`); err != nil {
		t.Fatal(err)
	}
	var ratios []float64
	for round := range rounds + 1 {
		for _, s := range ledgers {
			cpu, began := processorTime(t, server.Pid()), time.Now()
			deliverInBatches(t, s.l, notifier.OrderClaimFirst, "round"+strconv.Itoa(round)+"-", size)
			if round == 0 {
				continue // to warm up
			}
			s.rates = append(s.rates, float64(size)/time.Since(began).Seconds())
			s.cpu = append(s.cpu, float64((processorTime(t, server.Pid())-cpu).Microseconds())/float64(size))
		}
		slices.Reverse(ledgers)
		if round > 0 {
			small, large := ledgers[0], ledgers[1]
			if small.rows > large.rows {
				small, large = large, small
			}
			ratios = append(ratios, large.rates[round-1]/small.rates[round-1])
		}
	}
	for _, s := range ledgers {
		t.Logf("%8d delivered rows: accept to sent %6.0f a second, %.0f µs of Postgres CPU a delivery (medians of %d rounds of %d)",
			s.rows, median(s.rates), median(s.cpu), rounds, size)
	}
	ratio := median(ratios)
	t.Logf("ten times the rows: %+.1f %% of the rate (goal: within 10 %%)", 100*(ratio-1))
	if ratio < 0.9 {
		t.Errorf("the rate falls to %.2f of what it is with a tenth of the rows, want 0.9 or more", ratio)
	}
}

func median(all []float64) float64 {
	s := slices.Sorted(slices.Values(all))
	return (s[(len(s)-1)/2] + s[len(s)/2]) / 2
}

// The ledger keeps up while an open transaction prevents vacuum.
func TestMeasure_HeldTransaction(t *testing.T) {
	const rate, lasts = 5000, time.Minute
	server := servertest.NewPostgres(t, "max_wal_size=8GB", "wal_compression=lz4", "shared_buffers=512MB")
	url := createMigratedDatabase(t, server)
	l := openTestLedger(t, url)
	holdTransaction(t, url)
	ctx, cancel := context.WithTimeout(t.Context(), lasts)
	defer cancel()
	b := loadGenerator{l: l, steady: true, workers: 8} // the concurrency of a few nodes
	cpu := processorTime(t, server.Pid())
	b.run(ctx, t, rate)
	cpu = processorTime(t, server.Pid()) - cpu
	done := b.done.Load()
	t.Logf("%d a second for %s with a transaction held open: %d accepted, %d done, backlog at most %d (goal: under %d), lease p50 %s p99 %s, %s of Postgres CPU a delivery",
		rate, lasts, b.accepted.Load(), done, b.backlog.Load(), rate, quantile(b.leases, 0.5), quantile(b.leases, 0.99),
		fmt.Sprintf("%.0f µs", float64(cpu.Microseconds())/float64(max(1, done))))
	if done == 0 {
		t.Error("nothing was done")
	}
	if n := b.accepted.Load(); n < int64(rate)*int64(lasts.Seconds())*95/100 {
		t.Errorf("%d were accepted: this machine does not make %d a second", n, rate)
	}
	if n := b.backlog.Load(); n >= int64(rate) {
		t.Errorf("the backlog came to %d, want less than a second of input", n)
	}
}

// Leases stay fast although statistics from an empty queue favor a full scan, and dead rows accumulate.
func TestMeasure_EmptyStatistics(t *testing.T) {
	const rate, lasts = 2000, 15 * time.Second
	server := servertest.NewPostgres(t)
	url := createMigratedDatabase(t, server)
	l := openTestLedger(t, url)
	holdTransaction(t, url)
	other := connectDirectly(t, url)
	ctx, cancel := context.WithTimeout(t.Context(), lasts)
	defer cancel()
	b := loadGenerator{l: l, workers: 2}
	var all sync.WaitGroup
	all.Go(func() {
		for ctx.Err() == nil {
			if _, err := other.Exec(context.Background(), `ANALYZE queue`); err != nil {
				t.Error(err)
			}
			select {
			case <-time.After(500 * time.Millisecond):
			case <-ctx.Done():
			}
		}
	})
	b.run(ctx, t, rate)
	all.Wait()
	p50, p99 := quantile(b.leases, 0.5), quantile(b.leases, 0.99)
	t.Logf("accepted %d, done %d, backlog at most %d, lease p50 %s p99 %s", b.accepted.Load(), b.done.Load(), b.backlog.Load(), p50, p99)
	// On an idle machine, p50 is 1 ms, p99 is 4 ms and the backlog stays below 100. A full scan takes
	// 100 ms after ten seconds, and keeps slowing down.
	if p50 > 50*time.Millisecond {
		t.Errorf("half of the leases take more than %s, want less than 50ms", p50)
	}
	if n := b.backlog.Load(); n > 3*rate {
		t.Errorf("the backlog came to %d, want less than three seconds of input", n)
	}
}
