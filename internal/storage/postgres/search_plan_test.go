package postgres_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// searchRowsSQL copies the only notification 50,000 times in various states, while statistics still
// show empty tables.
var searchRowsSQL = []string{
	`ANALYZE notification, delivery, outcome, evidence, later, queue`,
	`CREATE TEMPORARY TABLE many AS SELECT i, (overlay(n.nid::text placing lpad(to_hex(i), 8, '0') from 25 for 8))::uuid AS nid
		FROM (SELECT nid FROM notification) n, generate_series(1, 50000) AS i`,
	`INSERT INTO notification SELECT m.nid, accepted_at, send_at, expires_at, policy, repeats, deliveries, tenant, key || i, recipient, fingerprint, parts FROM notification, many m`,
	`INSERT INTO delivery SELECT m.nid, send_at, ordinal, terms, lane, caps, address, NULL, collapse_id, effect_key FROM delivery, many m`,
	`INSERT INTO outcome (nid, ordinal, lane, send_order, state, reason, fence, owner, closed, tries, maybe, finished_at, called, outcome, attempt_reason, provider_status, provider_id, unit)
		SELECT nid, 0, 1, 'send_first', CASE i % 1000 WHEN 0 THEN 'rejected' ELSE 'sent' END, CASE i % 1000 WHEN 0 THEN 'refused' ELSE '' END,
			1, 'me', 'complete', 0, 0, now(), true, 'sent', '', '200', 'p', 1 FROM many`,
	`INSERT INTO evidence (nid, ordinal, fence, owner, kind, outcome, reason, provider_status, provider_id, at)
		SELECT nid, 0, 0, 'p', CASE i % 1000 WHEN 1 THEN 'receipt_rejected' ELSE 'receipt_sent' END, 'sent', '', '', 'p', now() FROM many`,
	`DROP TABLE many`,
}

func logPlans(t *testing.T, url string) {
	t.Helper()
	execSQL(t, url, `DO $$ DECLARE setting text; BEGIN
		FOREACH setting IN ARRAY ARRAY['session_preload_libraries = auto_explain', 'auto_explain.log_min_duration = 0',
			'auto_explain.log_analyze = on', 'auto_explain.log_buffers = on', 'auto_explain.log_timing = off'] LOOP
			EXECUTE format('ALTER DATABASE %I SET ', current_database()) || setting;
		END LOOP; END $$`)
}

// Every search reads a small index range, even if statistics show empty tables.
func TestPlans_SearchesWithEmptyStatistics(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	const most = 400 // pages, enough for about 50 rows; the smallest table or index has twice as many
	url := privateDatabase(t)
	logPlans(t, url)
	l := openTestLedger(t, url)
	if _, err := l.Accept(t.Context(), newIntents("a", 1, notifier.OrderSendFirst)); err != nil {
		t.Fatal(err)
	}
	c := connectDirectly(t, url)
	for _, statement := range append([]string{`SET auto_explain.log_min_duration = -1`}, searchRowsSQL...) {
		if _, err := c.Exec(t.Context(), statement); err != nil {
			t.Fatalf("%s: %v", statement, err)
		}
	}
	for _, f := range []notifier.Filter{
		{}, {Type: "order_shipped"}, {State: notifier.StateRejected}, {State: notifier.StateDead}, {State: notifier.StateDelivered}, {State: notifier.StatePending},
		{State: notifier.StateSending}, {Reason: notifier.ReasonRefused}, {Reason: notifier.ReasonBadContent}, {State: notifier.StateSent, Channel: busyLane.Channel},
	} {
		before := len(searchPlans(t))
		if _, err := l.Search(t.Context(), notifier.Search{Tenant: "shop", Filter: f, Limit: 10}); err != nil {
			t.Fatal(err)
		}
		made := searchPlans(t)[before:]
		if len(made) == 0 {
			t.Errorf("%+v: no statement was logged", f)
		}
		for _, plan := range made {
			hit := buffers.FindStringSubmatch(plan)
			if hit == nil {
				continue
			}
			if n, err := strconv.Atoi(hit[1]); err != nil || n > most || strings.Contains(plan, "Seq Scan") {
				t.Errorf("%+v: read %d pages, want at most %d by an index:\n%s", f, n, most, plan)
			}
		}
	}
}

// searchPlans returns the query plans of search statements from the server's log.
func searchPlans(t *testing.T) []string {
	t.Helper()
	log, err := servertest.SharedPostgres(t).Log()
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(strings.Split(log, " plan:"), func(plan string) bool {
		return !strings.Contains(plan, "SELECT nid, fits FROM") && !strings.Contains(plan, "s(nid) CROSS JOIN LATERAL")
	})
}
