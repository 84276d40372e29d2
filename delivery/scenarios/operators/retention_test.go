package operators

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
	"github.com/notifier/notifier/internal/testkit/ledgerdb"
	"github.com/notifier/notifier/policy"
)

func TestRetention_SQLite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		id := w.Accept(deliverytest.NewRequest("alert", "a")).ID
		time.Sleep(time.Second)
		restart := func(content, records time.Duration) {
			w.Stop()
			time.Sleep(100 * 24 * time.Hour)
			w = deliverytest.OpenWorld(t, w.Path, func(c *delivery.Config, _ map[string]string) {
				c.ContentKept = content
				c.RecordsKept = records
			})
			time.Sleep(time.Second)
		}
		restart(0, 0)
		if w.ReadStoredDelivery(id).Content == nil {
			t.Error("the default retention erased the content")
		}
		restart(time.Hour, 0)
		if w.ReadStoredDelivery(id).Content != nil {
			t.Error("the content outlasted ContentKept")
		}
		restart(0, 24*time.Hour)
		if _, err := w.Engine.Notification(t.Context(), "default", id); err == nil {
			t.Error("the record outlasted RecordsKept")
		}
	})
}

func TestRetention_PostgresDropsOldDaysByDefault(t *testing.T) {
	t.Parallel()
	url := ledgerdb.New(t, postgres.Migrate)
	c, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(t.Context())
	if _, err := c.Exec(t.Context(), `SELECT make_partitions(current_date - n, current_date - n) FROM unnest(ARRAY[88, 93]) n`); err != nil {
		t.Fatal(err)
	}
	hasDay := func(age int) (found bool) {
		const find = `SELECT EXISTS (SELECT FROM pg_class WHERE relname = 'notification' || to_char(current_date - $1::int, '_YYYYMMDD'))`
		if err := c.QueryRow(t.Context(), find, age).Scan(&found); err != nil {
			t.Fatal(err)
		}
		return found
	}
	l, err := postgres.Open(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, _, stop := deliverytest.StartEngine(t, l, false)
	defer stop()
	deliverytest.WaitUntil(t, "the old day is dropped", func() bool { return !hasDay(93) })
	if !hasDay(88) {
		t.Error("a day within the default retention was dropped")
	}
}

func TestNew_RejectsShortRetention(t *testing.T) {
	t.Parallel()
	for field, cfg := range map[string]delivery.Config{"ContentKept": {ContentKept: time.Minute}, "RecordsKept": {RecordsKept: -1}} {
		cfg.Policies = new(policy.Set)
		if _, err := delivery.New(cfg); err == nil || !strings.Contains(err.Error(), field) {
			t.Errorf("got %v, want an error that names %s", err, field)
		}
	}
}
