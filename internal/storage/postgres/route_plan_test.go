package postgres

import (
	"fmt"
	"testing"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Finding the routes to advance reads only those routes, however many others are overdue, waiting or queued.
func TestPlans_RoutesToAdvance(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), servertest.SharedPostgres(t).Database(t)
	if _, err := Migrate(ctx, url); err != nil {
		t.Fatal(err)
	}
	l, err := Open(ctx, url)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	conn, err := l.hot.Acquire(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Release()
	for _, c := range []struct {
		name, due, queuedFor, working string
		want                          int
	}{
		{"overdue", "-1 hour", "NULL", "{}", 10},
		{"waiting", "1 hour", "NULL", "{}", 0},
		{"queued for a working account", "1 hour", "'email.main'", "{email.main}", 0},
		{"queued for a failing account", "1 hour", "'email.main'", "{sms.main}", 10},
	} {
		_, err := conn.Exec(ctx, fmt.Sprintf(`TRUNCATE route;
			INSERT INTO route (nid, hop, due, priority, queued_for) SELECT gen_random_uuid(), 1, now() + '%s', 'bulk', %s FROM generate_series(1, 10000);
			ANALYZE route; PREPARE find AS %s`, c.due, c.queuedFor, routesToAdvanceSQL))
		var got []struct {
			Plan struct {
				Rows    float64 `json:"Actual Rows"`
				Buffers int     `json:"Shared Hit Blocks"`
			}
		}
		if err == nil {
			err = conn.QueryRow(ctx, `EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) EXECUTE find(NULL, 10, '`+c.working+`')`).Scan(&got)
		}
		if err == nil {
			_, err = conn.Exec(ctx, `DEALLOCATE find`)
		}
		if err != nil {
			t.Fatal(err)
		}
		if p := got[0].Plan; int(p.Rows) != c.want || p.Buffers > 30 {
			t.Errorf("%s: got %v rows from %d buffers, want %d from at most 30", c.name, p.Rows, p.Buffers, c.want)
		}
	}
}
