package sqlite

import (
	"cmp"
	"strings"
)

// exportedTable describes the rows for the Postgres table to. They have every column of the SQLite table from, by
// name, so a new column needs no change here if Postgres has it too.
type exportedTable struct {
	to, from string
	// except lists the columns that are converted or that Postgres does not need.
	except string
	// add selects further columns.
	add string
	// rows is the FROM clause, in which t is the table from. The default is all of its rows.
	rows string
}

func (t *exportedTable) source() string { return cmp.Or(t.rows, t.from+` t`) }

// exportedTables lists what a move copies. The tests list the tables that it skips.
func exportedTables() []exportedTable {
	const (
		policies = `(SELECT row_number() OVER (ORDER BY type, send_order, policy_version) AS id, * FROM (SELECT DISTINCT type, send_order, policy_version FROM notification)) p`
		// These two supply the columns that Postgres repeats in its queues.
		queue = `queue t CROSS JOIN delivery d ON d.d = t.d LEFT JOIN (SELECT id, ` + termsSQL + ` ->> 'lease' AS lease FROM terms t) s ON s.id = d.terms`
		terms = `d.terms, coalesce(s.lease, 0) / 1000000 AS lease_ms`
	)
	tables := []exportedTable{
		{to: "terms", from: "terms", except: "json", add: `t.json AS body`},
		{to: "policy", add: `p.id, p.type, p.send_order, p.policy_version AS version`, rows: policies},
		{to: "notification", from: "notification", except: "n type send_order policy_version", add: `p.id AS policy, a.list AS attachments, a.data AS attachment_data`,
			rows: `notification t CROSS JOIN ` + policies + ` USING (type, send_order, policy_version) LEFT JOIN attachment a ON a.nid = t.nid`},
		{to: "idem", from: "idem", except: "n", add: `n.nid`, rows: `idem t LEFT JOIN notification n ON n.n = t.n`},
		{to: "delivery", from: "delivery", except: "d collapse_id", add: `x.nid, x.ordinal, nullif(t.collapse_id, t.effect_key) AS collapse_id`,
			rows: `(SELECT nid, ordinal, d FROM outcome UNION ALL SELECT nid, ordinal, d FROM queue) x LEFT JOIN delivery t ON t.d = x.d`},
		{to: "outcome", from: "outcome", except: "d", add: `d.lane`, rows: `outcome t LEFT JOIN delivery d ON d.d = t.d`},
		{to: "attempt_end", from: "attempt", except: "d"},
		{to: "later", from: "queue", except: "d state timed permit_fence lease_until", add: terms, rows: queue + ` WHERE t.state = 'pending'`},
		// The server that held these leases has stopped, so they expire now, and the first node's sweep recovers them.
		{to: "queue", from: "queue", except: "d state reason timed lease_until", rows: queue + ` WHERE t.state <> 'pending'`,
			add: terms + `, iif(t.state = 'leased', 1, 2) AS status, min(t.leased_at, unixepoch() * 1000000) AS lease_until`},
		// Retention starts again from the oldest notification, so only the scheduled erasures of secrets are copied.
		{to: "retention_deferred", from: "retention_deferred", rows: `retention_deferred t WHERE t.job = '` + secretsJob + `'`},
	}
	// event_feed follows outcome and evidence, so that the triggers in Postgres do not capture their rows again.
	for name := range strings.FieldsSeq(`account_sender choice consent dictionary entity evidence event event_feed event_inbox fanout key_use lane link_secret lost_record
		pause receipt region revoked_session route suppression tally tally_added type_name type_rename unsubscription`) {
		tables = append(tables, exportedTable{to: name, from: name})
	}
	return tables
}
