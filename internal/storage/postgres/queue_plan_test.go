package postgres

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// The queue may hold millions of rows, so it must be read by its full key even if the planner avoids nested loops.
func TestPlans_QueueIsReadByKey(t *testing.T) {
	t.Parallel()
	url := servertest.SharedPostgres(t).Database(t)
	if _, err := Migrate(t.Context(), url); err != nil {
		t.Fatal(err)
	}
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(context.Background())
	for _, text := range []string{`SELECT make_partitions(current_date, current_date + 3)`, `SET enable_nestloop = off`} {
		if _, err := conn.Exec(t.Context(), text); err != nil {
			t.Fatal(err)
		}
	}
	var today string // the lowest ID of a day that has partitions
	if err := conn.QueryRow(t.Context(), `SELECT day_bound(current_date)`).Scan(&today); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		text string
		args []any
	}{
		"old keys":     {trimSQL, []any{time.Now(), trimSlice, "(0,0)", "(9,0)"}},
		"repeated key": {reusableKeysSQL, []any{[]string{today}}},
		"whose lease":  {withDayBounds(holdsLeaseSQL, time.Now().UnixMilli()/dayLength), []any{today, 0, 1, "me"}},
	} {
		rows, err := conn.Query(t.Context(), "EXPLAIN "+c.text, append([]any{pgx.QueryExecModeSimpleProtocol}, c.args...)...)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		plan := strings.Join(lines, "\n")
		if !strings.Contains(plan, "Index Cond: ((lane = d") || strings.Contains(plan, "Seq Scan on queue") {
			t.Errorf("%s: does not look up the queue by its key:\n%s", name, plan)
		}
	}
}

// Planning the queries that read a notification costs more than running them.
func TestPlans_ReadsAreCached(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), servertest.SharedPostgres(t).Database(t)
	if _, err := Migrate(ctx, url); err != nil {
		t.Fatal(err)
	}
	l, err := Open(ctx, url+"&pool_max_conns=1") // plans are cached per connection
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	stored, err := l.Accept(ctx, []ledger.Intent{{Tenant: "shop", Key: "k", Type: "note", Order: notifier.OrderSendFirst,
		Deliveries: []notifier.Delivery{{Lane: notifier.Lane{Channel: notifier.ChannelEmail, Account: "main", Priority: notifier.PriorityNormal}}}}})
	if err != nil {
		t.Fatal(err)
	}
	const reads = 20
	for range reads {
		if _, err := l.Notification(ctx, "shop", stored[0].ID); err != nil {
			t.Fatal(err)
		}
	}
	const count = `SELECT count(*) FILTER (WHERE generic_plans > 0), array_agg(statement) FILTER (WHERE custom_plans >= $1) FROM pg_prepared_statements`
	var cached int
	var replanned []string
	if err := l.reads.QueryRow(ctx, count, reads).Scan(&cached, &replanned); err != nil || cached == 0 || len(replanned) > 0 {
		t.Errorf("got error %v, %d cached plans and %d statements that are planned for every read:\n%s", err, cached, len(replanned), strings.Join(replanned, "\n"))
	}
}
