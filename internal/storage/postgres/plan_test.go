package postgres_test

import (
	"context"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

var busyLane = notifier.Lane{Channel: notifier.ChannelAPNs, Account: "shop", Priority: notifier.PriorityNormal}

func newIntents(prefix string, n int, order notifier.Order) []ledger.Intent {
	out := make([]ledger.Intent, n)
	for i := range out {
		key := prefix + "-" + strconv.Itoa(i)
		out[i] = ledger.Intent{
			Tenant: "shop", Key: key, Type: "order_shipped", Recipient: "u_42", Order: order, PolicyVersion: "sha256:1",
			Fingerprint: [32]byte{1}, Parts: map[string]string{"type": "aa"}, ExpiresAt: time.Now().Add(time.Hour), KeepFor: 24 * time.Hour,
			Deliveries: []notifier.Delivery{{
				Lane: busyLane, Address: notifier.Address{Value: "token-of-" + key},
				Content: []byte(`{"title":"Your order left","body":"` + strings.Repeat("x", 250) + `"}`), CollapseID: "order-42",
				EffectKey: notifier.EffectKey("shop", key, notifier.ChannelAPNs, "token-of-"+key),
				Terms: notifier.Terms{Lease: time.Minute, SendTimeout: 20 * time.Second, Unknown: notifier.UnknownResend,
					Retry: notifier.Retry{Initial: time.Second, Factor: 2, Max: time.Minute, MaxAttempts: 8, MaxUnknown: 5}},
			}},
		}
	}
	return out
}

// An open transaction preserves the queue's dead rows, and statistics from an empty queue favor full
// scans. Even so, no statement scans the whole queue, and most leases skip the dead index entries.
func TestPlans_HoldWithDeadRowsAndEmptyStatistics(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	const rounds, size = 40, 50
	url := privateDatabase(t)
	// Log plans only for this database of the shared server.
	execSQL(t, url, `DO $$ DECLARE setting text; BEGIN
		FOREACH setting IN ARRAY ARRAY['session_preload_libraries = auto_explain', 'auto_explain.log_min_duration = 0',
			'auto_explain.log_nested_statements = on', 'auto_explain.log_analyze = on', 'auto_explain.log_buffers = on', 'auto_explain.log_timing = off'] LOOP
			EXECUTE format('ALTER DATABASE %I SET ', current_database()) || setting;
		END LOOP; END $$`)
	l := openTestLedger(t, url)
	holdTransaction(t, url)
	other := connectDirectly(t, url)
	writes := regexp.MustCompile(`(INSERT INTO|UPDATE|DELETE FROM) queue `)
	plans := func() []string { // of statements that write to queue
		t.Helper()
		log, err := servertest.SharedPostgres(t).Log()
		if err != nil {
			t.Fatal(err)
		}
		return slices.DeleteFunc(strings.Split(log, " plan:"), func(plan string) bool { return !writes.MatchString(plan) })
	}
	deliver := func(prefix string, n int) {
		t.Helper()
		if _, err := other.Exec(t.Context(), `ANALYZE queue`); err != nil { // the queue is empty here
			t.Fatal(err)
		}
		sendAll(t, l, prefix, n, notifier.OrderClaimFirst)
	}
	for round := range rounds {
		deliver(strconv.Itoa(round), size)
	}
	hot := plans()
	for _, plan := range hot {
		if strings.Contains(plan, "Seq Scan on queue") || strings.Contains(plan, "Seq Scan on later") {
			t.Fatalf("a statement reads the whole queue:\n%s", plan)
		}
	}
	if len(hot) < 4*rounds {
		t.Errorf("got %d plans of the hot statements, want those of %d rounds", len(hot), rounds)
	}
	// About once a second, a lease also scans below the watermark. Repeat until a lease skips that scan.
	fewest := math.MaxInt
	for end := time.Now().Add(2 * time.Minute); fewest > rounds*size/4; {
		if time.Now().After(end) {
			t.Fatalf("each lease reads %d pages or more, with %d dead deliveries in the queue", fewest, rounds*size)
		}
		deliver("more-"+strconv.Itoa(len(hot)), 1)
		all := plans()
		for _, plan := range all[len(hot):] {
			if hit := buffers.FindStringSubmatch(plan); hit != nil && strings.Contains(plan, "AS waiting") {
				n, err := strconv.Atoi(hit[1])
				if err != nil {
					t.Fatal(err)
				}
				fewest = min(fewest, n)
			}
		}
		hot = all
	}
}

// A drained campaign leaves statistics that describe one due time and no rows. The next campaign gets the plans that are
// made then, so those must not sort the waiting deliveries.
func TestPlans_AfterADrainedCampaign(t *testing.T) {
	t.Parallel()
	server := servertest.NewPostgres(t, "session_preload_libraries=auto_explain", "autovacuum=off")
	url := createMigratedDatabase(t, server)
	scheduled := newIntents("campaign", 1, notifier.OrderSendFirst)
	scheduled[0].SendAt = time.Now().Add(time.Minute)
	if _, err := openTestLedger(t, url).Accept(t.Context(), scheduled); err != nil {
		t.Fatal(err)
	}
	for _, statement := range []string{
		`INSERT INTO later SELECT (jsonb_populate_record(l, jsonb_build_object('nid', gen_random_uuid()))).* FROM later l, generate_series(1, 5000)`,
		`ANALYZE later`, `DELETE FROM later`, `VACUUM ANALYZE later`,
	} {
		execSQL(t, url, statement)
	}
	l := openTestLedger(t, url+"&auto_explain.log_min_duration=0")
	if _, err := l.Lanes(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Lease(t.Context(), busyLane, 10, "me"); err != nil {
		t.Fatal(err)
	}
	log, err := server.Log()
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(log, "AS waiting") || !strings.Contains(log, "later_due") || strings.Contains(log, "later_expires") {
		t.Errorf("want a lease and a poll that read later by its due times:\n%s", log)
	}
}

// buffers extracts the pages read from a plan. The first match covers the whole statement.
var buffers = regexp.MustCompile(`Buffers: shared hit=(\d+)`)

// holdTransaction keeps a snapshot open until the test ends, which blocks vacuum.
func holdTransaction(t *testing.T, url string) {
	t.Helper()
	held, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { held.Close(context.Background()) })
	tx, err := held.BeginTx(t.Context(), pgx.TxOptions{IsoLevel: pgx.RepeatableRead})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tx.Exec(t.Context(), `SELECT count(*) FROM queue`); err != nil {
		t.Fatal(err)
	}
}
