package postgres

import (
	"context"
	_ "embed"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
)

//go:embed private_partitions.sql
var privatePartitions string

// publicGrantsSQL is a WITH clause. public_roles lists PUBLIC and the roles of Supabase's public API, and public_grants
// their privileges on those objects of the ledger that the current role owns. Nodes need no privilege on
// an internal object, such as a partition.
const publicGrantsSQL = nodeTablesSQL + `,
	public_roles (oid, name) AS (SELECT 0::oid, 'PUBLIC' UNION ALL SELECT oid, rolname::text FROM pg_roles WHERE rolname IN ('anon', 'authenticated')),
	parents AS (SELECT to_regclass(name)::oid AS oid FROM tables),
	objects (name, owner, acl, internal) AS (
		SELECT 'TABLE ' || oid::regclass, relowner, relacl, relispartition FROM pg_class
			WHERE oid IN (TABLE parents UNION ALL SELECT inhrelid FROM pg_inherits WHERE inhparent IN (TABLE parents))
		UNION ALL SELECT 'SEQUENCE ' || c.oid::regclass, c.relowner, c.relacl, true FROM pg_class c
			JOIN pg_depend d ON d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.deptype IN ('a', 'i')
			WHERE c.relkind = 'S' AND d.refobjid IN (TABLE parents)
		UNION ALL SELECT 'FUNCTION ' || oid::regprocedure, proowner, coalesce(proacl, acldefault('f', proowner)), prorettype = 'trigger'::regtype FROM pg_proc
			WHERE oid IN (SELECT to_regprocedure(f) FROM unnest(ARRAY['make_partitions(date, date)', 'drop_partitions(date)', 'capture_evidence()',
				'capture_outcome()', 'erase_notifications(uuid[], timestamptz, boolean)', 'delete_expired_records(date, timestamptz, int)']) f)),
	public_grants AS (SELECT o.name AS object, o.internal, a.privilege_type, a.grantee, r.name AS grantee_name
		FROM objects o, aclexplode(o.acl) a JOIN public_roles r ON r.oid = a.grantee
		WHERE a.grantee <> o.owner AND pg_has_role(o.owner, 'USAGE'))`

// closingStatementsSQL lists the statements that close the ledger to the public roles, in order. $1 is privatePartitions,
// which must not replace the stricter function of deploy/roles.sql.
//
// A role that can run a node first receives the privileges that it has through a public role. A group receives them
// instead of its members, so that later members work too, and temporary ones can still be dropped.
const closingStatementsSQL = publicGrantsSQL + `,
	writers AS (SELECT DISTINCT a.grantee AS oid FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) a
		WHERE c.oid = 'notification'::regclass AND (a.privilege_type = 'INSERT' OR a.grantee = c.relowner) AND a.grantee NOT IN (SELECT oid FROM public_roles)),
	nodes AS (SELECT r.oid, r.rolname FROM pg_roles r
		WHERE (r.oid IN (TABLE writers) OR r.rolcanlogin AND NOT EXISTS (SELECT FROM writers w WHERE pg_has_role(r.oid, w.oid, 'USAGE')))
			AND has_table_privilege(r.oid, 'notification', 'INSERT') AND has_table_privilege(r.oid, 'queue', 'DELETE')
			AND r.oid NOT IN (SELECT oid FROM public_roles) AND r.oid <> (SELECT relowner FROM pg_class WHERE oid = 'notification'::regclass))
	SELECT statement FROM (
		SELECT 1, format('GRANT %s ON %s TO %I', string_agg(DISTINCT g.privilege_type, ', '), g.object, n.rolname) FROM public_grants g, nodes n
			WHERE NOT g.internal AND CASE g.grantee WHEN 0 THEN true ELSE pg_has_role(n.oid, g.grantee, 'USAGE') END GROUP BY g.object, n.rolname
		UNION SELECT 2, format('REVOKE ALL ON %s FROM %s CASCADE', object, grantee_name) FROM public_grants
		UNION SELECT 3, $1::text FROM pg_proc p
			WHERE p.oid = to_regprocedure('make_partitions(date, date)') AND pg_has_role(p.proowner, 'USAGE') AND p.prosrc NOT LIKE '%REVOKE%'
				AND EXISTS (SELECT FROM pg_default_acl d, aclexplode(d.defaclacl) a
					WHERE d.defaclrole = p.proowner AND d.defaclobjtype = 'r' AND a.grantee IN (SELECT oid FROM public_roles))
	) s (step, statement) ORDER BY step`

// revokePublicAccess removes the access that Supabase's default privileges give to the roles of its public API, and
// that Postgres gives to PUBLIC. It changes only the ledger's objects, and only if the current role owns them.
func revokePublicAccess(ctx context.Context, c *pgx.Conn) error {
	const (
		// privatePartitions takes this search path.
		selectSchema = `SELECT set_config('search_path', relnamespace::regnamespace || ', pg_temp', true) FROM pg_class WHERE oid = 'notification'::regclass`
		// These locks keep nodes from dropping or creating a partition between the query and its statements.
		lock = `SELECT pg_advisory_xact_lock(hashtextextended('notifier drop', 0)), pg_advisory_xact_lock(hashtextextended('notifier partitions', 0))`
	)
	err := pgx.BeginTxFunc(ctx, c, readCommitted, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, selectSchema); err != nil {
			return err
		}
		if statements, err := listClosingStatements(ctx, tx); err != nil || len(statements) == 0 {
			return err
		}
		if _, err := tx.Exec(ctx, lock); err != nil {
			return err
		}
		statements, err := listClosingStatements(ctx, tx)
		if err != nil {
			return err
		}
		_, err = tx.Exec(ctx, strings.Join(statements, ";"))
		return err
	})
	if err != nil {
		return fmt.Errorf("revoke the access of PUBLIC, anon and authenticated: %w", err)
	}
	return nil
}

func listClosingStatements(ctx context.Context, tx pgx.Tx) ([]string, error) {
	rows, _ := tx.Query(ctx, closingStatementsSQL, privatePartitions) // CollectRows returns the error
	return pgx.CollectRows(rows, pgx.RowTo[string])
}
