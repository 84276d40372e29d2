//go:build measure

package e2e

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/testkit"
)

// redisAway takes away the primary, while its replica can neither take over nor learn of
// the newest claims. Then the replica takes over without them.
func (d *drill) redisAway(t *testing.T) {
	d.must(d.redis.HoldReplica)
	d.awaitSends(t)
	d.must(d.redis.Primary().Kill)
	d.await("NotifierRedisAway")
	d.says(t, "NotifierRedisAway", `"redis"`)
	d.must(d.redis.ReleaseReplica)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	d.must(func() error { return d.redis.WaitPromoted(ctx) })
	d.must(func() error { return d.redis.Rejoin(ctx) })
	d.await()
}

// redisEmptied takes everything out of Redis. That is over when the last tombstone of before
// would have ended.
func (d *drill) redisEmptied(*testing.T) {
	d.must(d.redis.Primary().Flush)
	d.await("NotifierDegraded")
	d.await()
}

// ledgerFull has Postgres refuse all writes, as some hosted ones do when the disk is nearly
// full.
func (d *drill) ledgerFull(t *testing.T) {
	d.setPostgres(t, `ALTER SYSTEM SET default_transaction_read_only = on`)
	d.await("NotifierAcceptsNothing")
	d.says(t, "NotifierAcceptsNothing", "the ledger is not writable")
	for i, s := range d.nodes {
		if !strings.Contains(s.logged(), "read-only transaction") {
			t.Errorf("the log of node %d does not have the error of Postgres", i+1)
		}
	}
	d.setPostgres(t, `ALTER SYSTEM RESET default_transaction_read_only`)
	d.await()
}

// ledgerPutBack puts the ledger back to a backup that lacks what was sent since.
func (d *drill) ledgerPutBack(t *testing.T) {
	backup := filepath.Join(t.TempDir(), "backup")
	d.must(func() error { return d.postgres.BaseBackup(backup) })
	d.awaitSends(t)
	// Meanwhile there is no ledger, which has an alert of its own.
	d.besides = "NotifierAcceptsNothing"
	d.must(func() error { return d.postgres.RestoreFrom(backup) })
	d.await("NotifierLedgerRewound")
	if waited := d.ask(`count_over_time(ALERTS{alertname="NotifierLedgerRewound", alertstate="pending"}[1m])`); len(waited) > 0 {
		t.Error("the alert has waited before it fired, want it to fire at once")
	}
	for _, line := range d.entry("NotifierLedgerRewound") {
		if out, code := d.typed(d.nodes[0], line); code != 0 || !strings.Contains(out, "ledger_rewound") {
			t.Errorf("%s: got exit code %d, want it to show the pause:\n%s", line, code, out)
		}
	}
	d.besides = ""
	d.await()
}

// awaitSends waits until some more messages of both orders have been sent.
func (d *drill) awaitSends(t *testing.T) {
	t.Helper()
	before := len(d.sim.Effects())
	testkit.Eventually(t, "more messages are sent", func() bool { return len(d.sim.Effects()) >= before+20 })
}

// says types the commands of an alert's entry on every node, and holds that the answer has
// a word in it.
func (d *drill) says(t *testing.T, alert, word string) {
	t.Helper()
	for _, s := range d.nodes {
		for _, line := range d.entry(alert) {
			if out, code := d.typed(s, line); code != 0 || !strings.Contains(out, word) {
				t.Errorf("%s: got exit code %d, want it to say %s:\n%s", line, code, word, out)
			}
		}
	}
}

// setPostgres changes a setting of the server, also for those who are connected.
func (d *drill) setPostgres(t *testing.T, statement string) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), d.postgres.URL())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(context.Background())
	for _, sql := range []string{statement, `SELECT pg_reload_conf()`} {
		if _, err := conn.Exec(t.Context(), sql); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
	}
}
