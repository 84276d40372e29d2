package postgres

import (
	"context"
	"fmt"
)

// nodeTablesSQL is a WITH clause that lists what deploy/roles.sql grants to notifier_node. Each row has a
// table, its table privileges and its updatable columns.
// TestMissingGrants_MatchRolesSQL fails if this list and the script differ.
const nodeTablesSQL = `WITH tables (name, privileges, columns) AS (VALUES
		('account_sender', 'SELECT INSERT', ''),
		('attempt_end', 'SELECT INSERT', ''),
		('choice', 'SELECT INSERT', ''),
		('consent', 'SELECT INSERT', 'status chosen_at stored_at'),
		('delivery', 'SELECT INSERT', ''),
		('dictionary', 'SELECT INSERT DELETE', ''),
		('directory', 'SELECT INSERT DELETE', ''),
		('entity', 'SELECT INSERT', 'version nid holders replaced'),
		('event', 'SELECT INSERT DELETE', ''),
		('event_feed', 'SELECT INSERT UPDATE', ''),
		('event_inbox', 'SELECT DELETE', ''),
		('evidence', 'SELECT INSERT', ''),
		('fanout', 'SELECT INSERT', 'cancelled_at cancel_reason cancelled_by cancelled_why'),
		('flow', 'SELECT INSERT', 'name seen'),
		('held_day', 'SELECT', ''),
		('idem', 'SELECT INSERT DELETE', 'keep_until'),
		('journal_state', 'SELECT', 'name position skips repair'),
		('key_use', 'SELECT INSERT', 'used_at'),
		('lane', 'SELECT INSERT', ''),
		('later', 'SELECT INSERT UPDATE DELETE', ''),
		('link_secret', 'SELECT', ''),
		('lost_record', 'SELECT INSERT DELETE', ''),
		('mark', 'SELECT UPDATE', ''),
		('meta', 'SELECT', ''),
		('notification', 'SELECT INSERT', 'repeats'),
		('outcome', 'SELECT INSERT', ''),
		('pause', 'SELECT INSERT', 'resumed_at resumed_by resume_why released declined report gap_start'),
		('policy', 'SELECT INSERT', ''),
		('queue', 'SELECT INSERT UPDATE DELETE', ''),
		('receipt', 'SELECT INSERT DELETE', ''),
		('region', 'SELECT INSERT', ''),
		('retention_cursor', 'SELECT', 'nid'),
		('retention_deferred', 'SELECT INSERT DELETE', ''),
		('revoked_session', 'SELECT INSERT DELETE', ''),
		('route', 'SELECT INSERT DELETE', 'hop deadline due priority queued_for'),
		('schema_version', 'SELECT', ''),
		('suppression', 'SELECT INSERT', 'since evidence placed_by at ended_at ended_by ended_why nid ordinal account sender list topic refusal spares_codes'),
		('tally', 'SELECT INSERT DELETE', 'count'),
		('tally_added', 'SELECT INSERT DELETE', 'number at'),
		('terms', 'SELECT INSERT', ''),
		('type_name', 'SELECT INSERT', 'configured estimated'),
		('type_rename', 'SELECT INSERT DELETE', ''),
		('unjournaled', 'SELECT INSERT DELETE', 'at'),
		('unsubscription', 'SELECT INSERT', 'seq'))`

// missingGrantsSQL lists the privileges that deploy/roles.sql grants to notifier_node and the current role lacks.
const missingGrantsSQL = nodeTablesSQL + `
	SELECT array(
		SELECT format('%s ON %s', p, name) FROM tables, string_to_table(privileges, ' ') p
			WHERE has_table_privilege(to_regclass(name), p) IS NOT TRUE
		UNION ALL SELECT format('UPDATE (%s) ON %s', c, name) FROM tables, string_to_table(columns, ' ') c
			WHERE has_column_privilege(to_regclass(name), c, 'UPDATE') IS NOT TRUE
		UNION ALL SELECT 'EXECUTE ON ' || split_part(f, '(', 1)
			FROM unnest(ARRAY['make_partitions(date, date)', 'drop_partitions(date)', 'erase_notifications(uuid[], timestamptz, boolean)',
				'delete_expired_records(date, timestamptz, int)']) f
			WHERE has_function_privilege(to_regprocedure(f), 'EXECUTE') IS NOT TRUE
		UNION ALL SELECT 'CONNECT ON DATABASE' WHERE NOT has_database_privilege(current_database(), 'CONNECT')
		UNION ALL SELECT 'USAGE ON SCHEMA' WHERE current_schema() IS NULL
		ORDER BY 1)`

// MissingGrants returns the privileges in deploy/roles.sql that the ledger's database role lacks,
// such as "INSERT ON suppression".
func (l *Ledger) MissingGrants(ctx context.Context) ([]string, error) {
	return readMissingGrants(ctx, l.hot)
}

func readMissingGrants(ctx context.Context, p *pool) ([]string, error) {
	var missing []string
	if err := p.QueryRow(ctx, missingGrantsSQL).Scan(&missing); err != nil {
		return nil, fmt.Errorf("read the role's privileges: %w", err)
	}
	return missing, nil
}
