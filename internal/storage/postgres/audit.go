package postgres

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// Weakness is a server setting that weakens the delivery guarantees.
type Weakness struct {
	Setting string
	// Text describes the risk and the fix.
	Text string
}

// Settings lists the weaknesses that an operator can accept, for example on a managed
// server that provides durability by other means. Clock skew, row-level security and the connection limit
// cannot be accepted.
func Settings() []string {
	return []string{"fsync", "full_page_writes", "synchronous_commit", "synchronous_standby_names", "server_version_num", "statement_timeout", "rights", "pooler", "max_locks_per_transaction"}
}

// clockTolerance is the largest clock skew between a node and the database that is not reported. Both
// clocks are used to check expiry.
const clockTolerance = 2 * time.Second

// Reminders keep the partitions of up to 400 days. A statement that reads all of them takes 12 locks per day, and
// locksPerDay allows for four at once. The default retention period needs fewer than manyDays.
const locksPerDay, manyDays = 4 * 12, 120

// Audit returns the server settings that weaken the delivery guarantees.
func (l *Ledger) Audit(ctx context.Context) ([]Weakness, error) {
	// Backups, WAL archivers and logical subscribers are not standbys. The nodes' role sees NULL
	// in pg_stat_replication.state, so the standard tools are also recognized by name.
	//
	// A role with privileges on the ledger is expected only if the node gets its own access from that role. The owner needs
	// no such role, and may be a member of one that serves a public API, as on Supabase.
	const settings = `SELECT current_setting('fsync'), current_setting('full_page_writes'), current_setting('synchronous_commit'),
		current_setting('synchronous_standby_names'), (SELECT count(*) FROM pg_stat_replication r WHERE r.state IS DISTINCT FROM 'backup'
			AND r.application_name NOT IN ('pg_basebackup', 'pg_receivewal')
			AND NOT EXISTS (SELECT FROM pg_replication_slots s WHERE s.active_pid = r.pid AND s.slot_type = 'logical')), current_setting('server_version_num')::int, clock_timestamp(),
		array(SELECT s || '' FROM unnest(ARRAY['statement_timeout', 'lock_timeout', 'idle_in_transaction_session_timeout']) s WHERE current_setting(s) = '0'),
		array(SELECT DISTINCT CASE a.grantee WHEN 0 THEN 'everybody' ELSE pg_get_userbyid(a.grantee)::text END FROM pg_class c, aclexplode(c.relacl) a
			WHERE c.oid = 'link_secret'::regclass AND a.grantee <> c.relowner AND pg_get_userbyid(a.grantee) <> 'notifier_node'
				AND (a.grantee = 0 OR pg_has_role(c.relowner, 'USAGE') OR NOT pg_has_role(a.grantee, 'USAGE')) ORDER BY 1),
		(SELECT count(*) FROM pg_inherits WHERE inhparent = 'notification'::regclass), current_setting('max_locks_per_transaction')::int * current_setting('max_connections')::int`
	var (
		fsync, pages, commit, standbys string
		replicas, version, days, locks int
		now                            time.Time
		endless, strangers             []string
	)
	began := time.Now()
	err := l.hot.QueryRow(ctx, settings).Scan(&fsync, &pages, &commit, &standbys, &replicas, &version, &now, &endless, &strangers, &days, &locks)
	if err != nil {
		return nil, fmt.Errorf("read Postgres settings: %w", err)
	}
	off := now.Sub(began.Add(time.Since(began) / 2)).Abs()
	var out []Weakness
	add := func(wrong bool, setting, format string, args ...any) {
		if wrong {
			out = append(out, Weakness{setting, fmt.Sprintf(format, args...)})
		}
	}
	add(fsync != "on", "fsync", "a host crash can lose acknowledged commits, so claim_first may send twice; set fsync = on")
	add(pages != "on", "full_page_writes", "a host crash can corrupt pages; set full_page_writes = on")
	add(commit == "off" || commit == "local" && standbys != "", "synchronous_commit",
		"commits are acknowledged before they are durable, so claim_first may send twice after a failover; set synchronous_commit = on")
	add(replicas > 0 && standbys == "", "synchronous_standby_names",
		"there are %d standbys and none is synchronous, so a failover can lose acknowledged commits; configure a synchronous standby, or never promote one", replicas)
	add(version < oldestVersion, "server_version_num", "Postgres version %d is older than the oldest tested version (%d)", version, oldestVersion)
	add(len(endless) > 0, "statement_timeout",
		"nodes are connected without %s, so a stalled request is detected a minute late and locks may be held indefinitely; set them for the nodes' role, as deploy/node.sql does",
		strings.Join(endless, ", "))
	add(len(strangers) > 0, "rights", "the ledger and its secret for unsubscribe links are accessible to %s: run deploy/roles.sql now and after every migration", strings.Join(strangers, ", "))
	add(l.pooler == poolsTransactions, "pooler",
		"a connection pooler in transaction mode hides failovers from the nodes, so claim_first may send twice after one; connect directly or use session pooling")
	add(days > manyDays && days*locksPerDay > locks, "max_locks_per_transaction",
		"the ledger has partitions for %d days, so concurrent queries can fail with \"out of shared memory\"; increase it until its product with max_connections is at least %d", days, days*locksPerDay)
	add(l.hot.limit.reachedWithin(limitReportTime) || l.reads.limit.reachedWithin(limitReportTime), "max_connections",
		"Postgres has too many connections, so requests wait for this node's open ones and a new node may not start; raise max_connections, the pooler's pool size or the CONNECTION LIMIT of the role or database to allow %d per node",
		l.hot.conns.Stat().MaxConns()+l.reads.conns.Stat().MaxConns())
	add(off > clockTolerance, "clock", "the database clock and this host's clock differ by %s, and times such as send_at follow the database clock; run NTP on both hosts", off.Round(time.Millisecond))
	hidden, err := readHiddenTables(ctx, l.hot)
	if err != nil {
		return out, err
	}
	add(len(hidden) > 0, "row_security", "row-level security hides every row of %s, so nodes can miss opt-outs, pauses or queued messages; %s",
		strings.Join(hidden, ", "), rowSecurityAdvice)
	future, err := l.auditIDs(ctx)
	if sqlState(err) == permissionDenied { // reported as a missing privilege
		return out, nil
	}
	return append(out, future...), err
}

// oldestVersion is the oldest tested Postgres version.
const oldestVersion = 150000
