//go:build measure

package crash

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/testkit"
)

// testRedisOutage kills the Redis primary while its replica is frozen, and then promotes the
// replica, which lacks the newest claims.
func (d *drill) testRedisOutage(t *testing.T) {
	d.must(d.redis.HoldReplica)
	d.awaitSends(t)
	d.must(d.redis.Primary().Kill)
	d.awaitAlerts("NotifierRedisAway")
	d.checkRunbookOutput(t, "NotifierRedisAway", `"redis"`)
	d.must(d.redis.ReleaseReplica)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	d.must(func() error { return d.redis.WaitPromoted(ctx) })
	d.must(func() error { return d.redis.Rejoin(ctx) })
	d.awaitAlerts()
}

// testRedisDataLoss flushes Redis. The alert resolves once the lost tombstones would have expired.
func (d *drill) testRedisDataLoss(*testing.T) {
	d.must(d.redis.Primary().Flush)
	d.awaitAlerts("NotifierDegraded")
	d.awaitAlerts()
}

// testReadOnlyLedger makes Postgres reject writes, as some managed services do when the disk is nearly full.
func (d *drill) testReadOnlyLedger(t *testing.T) {
	d.setPostgres(t, `ALTER SYSTEM SET default_transaction_read_only = on`)
	d.awaitAlerts("NotifierAcceptsNothing")
	d.checkRunbookOutput(t, "NotifierAcceptsNothing", "the ledger is not writable")
	for i, s := range d.Nodes {
		if !strings.Contains(s.ReadLog(), "read-only transaction") {
			t.Errorf("the log of node %d does not have the error of Postgres", i+1)
		}
	}
	d.setPostgres(t, `ALTER SYSTEM RESET default_transaction_read_only`)
	d.awaitAlerts()
}

// testLedgerRestore restores a backup that lacks the latest sends.
func (d *drill) testLedgerRestore(t *testing.T) {
	backup := filepath.Join(t.TempDir(), "backup")
	d.must(func() error { return d.postgres.BaseBackup(backup) })
	d.awaitSends(t)
	// The ledger is unavailable during the restore, which has its own alert.
	d.optionalAlert = "NotifierAcceptsNothing"
	d.must(func() error { return d.postgres.RestoreFrom(backup) })
	d.awaitAlerts("NotifierLedgerRewound")
	if waited := d.queryAlerts(`count_over_time(ALERTS{alertname="NotifierLedgerRewound", alertstate="pending"}[1m])`); len(waited) > 0 {
		t.Error("the alert has waited before it fired, want it to fire at once")
	}
	for _, line := range d.runbookCommands("NotifierLedgerRewound") {
		if out, code := d.runCommand(d.Nodes[0], line); code != 0 || !strings.Contains(out, "ledger_rewound") {
			t.Errorf("%s: got exit code %d, want it to show the pause:\n%s", line, code, out)
		}
	}
	d.optionalAlert = ""
	d.awaitAlerts()
}

// awaitSends waits until the provider has received 20 more messages.
func (d *drill) awaitSends(t *testing.T) {
	t.Helper()
	before := len(d.sim.Effects())
	testkit.Eventually(t, "more messages are sent", func() bool { return len(d.sim.Effects()) >= before+20 })
}

// checkRunbookOutput runs an alert's runbook commands on every node, and checks that each prints word.
func (d *drill) checkRunbookOutput(t *testing.T, alert, word string) {
	t.Helper()
	for _, s := range d.Nodes {
		for _, line := range d.runbookCommands(alert) {
			if out, code := d.runCommand(s, line); code != 0 || !strings.Contains(out, word) {
				t.Errorf("%s: got exit code %d, want it to say %s:\n%s", line, code, word, out)
			}
		}
	}
}

// setPostgres runs an ALTER SYSTEM statement and applies it to existing connections.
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
