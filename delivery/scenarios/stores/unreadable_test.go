package stores

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
	"github.com/notifier/notifier/internal/testkit/programs"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const (
	deadThenSent = "dead bad_content, sent"
	stillWaiting = "pending ledger_error, pending next_channel"
)

// damages lists statements that damage the first hop of a route. ROW selects its row of delivery.
var damages = []struct{ name, sqlite, postgres, want string }{
	{"healthy", "SELECT 1", "SELECT 1", "sent, suppressed gave_up"},
	{"content", "UPDATE delivery SET content = substr(content, 1, 100) WHERE ROW", deleteToastChunk, deadThenSent},
	{"address", "UPDATE delivery SET address = substr(address, 1, 12) WHERE ROW", `UPDATE delivery SET address = '{"value":"a' WHERE ROW`, deadThenSent},
	{"effect_key", "UPDATE delivery SET address = '' WHERE ROW", "UPDATE delivery SET effect_key = '' WHERE ROW", deadThenSent},
	{"caps", "UPDATE delivery SET caps = 'daily AAAA' WHERE ROW", "UPDATE delivery SET caps = 'daily AAAA' WHERE ROW", deadThenSent},
	{"terms", "UPDATE terms SET json = substr(json, 1, 30) WHERE id = (SELECT terms FROM delivery WHERE ROW)",
		"UPDATE terms SET body = substr(body, 1, 30) WHERE id = (SELECT terms FROM delivery WHERE ROW)", deadThenSent},
	{"file_data", "UPDATE attachment SET data = substr(data, 2) WHERE nid = (SELECT nid FROM notification WHERE key = 'file_data')",
		"UPDATE notification SET attachment_data = substr(attachment_data, 2) WHERE key = 'file_data'", deadThenSent},
	{"file_list", "UPDATE attachment SET list = substr(list, 1, 9) WHERE nid = (SELECT nid FROM notification WHERE key = 'file_list')",
		"UPDATE notification SET attachments = substr(attachments, 1, 9) WHERE key = 'file_list'", deadThenSent},
	{"unknown_format", `UPDATE delivery SET address = '{"value":["a"]}' WHERE ROW`, "UPDATE delivery SET address = 'zip' WHERE ROW", stillWaiting},
}

// deleteToastChunk truncates the values of the delivery table that Postgres stores out of line.
const deleteToastChunk = `CREATE EXTENSION pg_surgery; DO $$ DECLARE toast regclass; chunks tid[]; BEGIN
	SELECT reltoastrelid INTO toast FROM pg_class WHERE oid = (SELECT tableoid FROM delivery WHERE ROW);
	EXECUTE format('SELECT array_agg(ctid) FROM %s WHERE chunk_seq = 1', toast) INTO chunks;
	PERFORM heap_force_kill(toast, chunks); END $$`

func TestUnreadable_SQLite(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	testUnreadable(t, func() (deliverytest.CheckedLedger, func()) {
		l, err := sqlite.Open(t.Context(), path)
		if err != nil {
			t.Fatal(err)
		}
		return l, func() { _ = l.Close() }
	}, func(key, statement, _ string) error {
		db, err := sql.Open("sqlite", path)
		if err != nil {
			return err
		}
		defer db.Close()
		_, err = db.Exec(strings.Replace(statement, "ROW", "d = (SELECT n FROM notification WHERE key = '"+key+"')", 1))
		return err
	})
}

func TestUnreadable_Postgres(t *testing.T) {
	t.Parallel()
	servertest.Program(t, programs.PostgresContrib)
	url := servertest.SharedPostgres(t).Database(t)
	if _, err := postgres.Migrate(t.Context(), url); err != nil {
		t.Fatal(err)
	}
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(context.Background())
	testUnreadable(t, func() (deliverytest.CheckedLedger, func()) {
		l, err := postgres.Open(t.Context(), url)
		if err != nil {
			t.Fatal(err)
		}
		return l, l.Close
	}, func(key, _, statement string) error {
		_, err := conn.Exec(t.Context(), strings.Replace(statement, "ROW", "ordinal = 0 AND nid = (SELECT nid FROM notification WHERE key = '"+key+"')", 1))
		return err
	})
}

// testUnreadable damages waiting deliveries of one lane between two runs of an engine.
func testUnreadable(t *testing.T, open func() (deliverytest.CheckedLedger, func()), damage func(key, sqlite, postgres string) error) {
	var log bytes.Buffer
	p, ctx := deliverytest.NewProviderPair(), t.Context()
	configure := func(c *delivery.Config, policies map[string]string) {
		c.Log = slog.New(slog.NewTextHandler(&log, nil))
		// Like any allowlist, this one lacks the empty address, which stands for an unreadable one.
		c.Allow = func(_ notifier.Channel, a notifier.Address) bool { return a.Value != "" }
		for i, d := range damages { // each type has its own terms
			policies[d.name] = fmt.Sprintf("order: %s\nlease: %dm\nexpires_after: 1h\nroute: first\nattachments: {max_bytes: 9}\ndata: {n: {required: true}}\n"+
				"channels: [{channel: email, give_up_after: 20m}, {channel: sms}]\n", []string{"claim_first", "send_first"}[i%2], 2+i)
		}
	}
	l, closeLedger := open()
	w := p.StartOn(t, l, true, configure)
	pause := w.Pause(notifier.Pause{Channel: notifier.ChannelEmail})
	ids := map[string]notifier.ID{}
	for _, d := range damages {
		req := deliverytest.PairMessage(d.name, d.name)
		req.Attachments = []notifier.Attachment{{Filename: "a.txt", ContentType: "text/plain", Content: []byte("abc")}}
		if d.name == "content" { // too large to be stored as it is
			req.Data["n"] = fmt.Sprint(rand.Perm(2000))
		}
		ids[d.name] = w.Accept(req).ID
	}
	w.Stop()
	closeLedger()
	for _, d := range damages {
		if err := damage(d.name, d.sqlite, d.postgres); err != nil {
			t.Fatalf("%s: %v", d.name, err)
		}
	}

	l, closeLedger = open()
	t.Cleanup(closeLedger)
	w = p.StartOn(t, l, true, configure)
	if _, err := w.Engine.Resume(pause.ID, "ann", ""); err != nil {
		t.Fatal(err)
	}
	for _, d := range damages {
		deliverytest.WaitUntil(t, d.name+" is "+d.want, func() bool {
			n, err := w.Engine.Notification(ctx, "default", ids[d.name])
			if err != nil {
				t.Fatalf("%s: %v", d.name, err)
			}
			return deliverytest.DescribeStates(n) == d.want
		})
	}
	for _, f := range []notifier.Filter{{Recipient: "u_1"}, {Channel: notifier.ChannelEmail}, {Address: "+15555550100"}} {
		if page, err := w.Engine.Search(ctx, notifier.Search{Tenant: "default", Filter: f, Limit: 50}); err != nil || len(page.IDs) != len(damages) {
			t.Errorf("search %+v: found %d, %v; want %d", f, len(page.IDs), err, len(damages))
		}
	}
	if _, err := w.Engine.SearchSuppressions(ctx, notifier.SuppressionFilter{Tenant: "default", Recipient: "u_1", Limit: 1}, nil); err != nil {
		t.Errorf("search suppressions: %v", err)
	}
	_, _, err := w.Engine.Redrive(ctx, "default", notifier.Redrive{ID: notifier.DeliveryID{Notification: ids["content"]}, By: "ann", Why: "test"})
	if err == nil || !strings.Contains(err.Error(), "corrupt") {
		t.Errorf("redrive: got %v, want it to be rejected", err)
	}
	w.Stop()
	for _, d := range damages[1:] {
		id := notifier.DeliveryID{Notification: ids[d.name]}.String()
		if !slices.ContainsFunc(strings.Split(log.String(), "\n"), func(line string) bool { return strings.Contains(line, "its stored data") && strings.Contains(line, id) }) {
			t.Errorf("%s: the log does not name %s", d.name, id)
		}
	}
	if got := p.Requests(); len(got) != len(damages)-1 {
		t.Errorf("got the requests %v, want one per notification with a known format", got)
	}
	if strings.Contains(log.String(), "failed to") {
		t.Errorf("another operation failed:\n%s", &log)
	}
	for _, problem := range l.Check(ctx) {
		t.Errorf("ledger invariant: %s", problem)
	}
}
