package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/deploy"
)

const (
	// defaultPrefix starts the names of the roles in deploy/roles.sql. Roles are shared by all databases of a server, so
	// Setup uses the database's name instead. Otherwise, staging's nodes could read production's ledger.
	defaultPrefix = "notifier"
	// createdBySetup is the comment on the roles that Setup has created, and on their database once it is complete.
	// deploy/roles.sql repeats it.
	createdBySetup = "Created by notifier setup-postgres"
)

// GrantChanges describes what UpdateGrants has done.
type GrantChanges struct {
	// Changed has a line for each role and object, such as "granted SELECT ON consent TO notifier_node".
	Changed []string
	// Skipped explains why the permissions were left alone although they may be outdated, or is empty.
	Skipped string
}

// UpdateGrants applies deploy/roles.sql if the nodes' role already has permissions on the ledger. It does nothing unless
// url is the owner's, and the schema is this release's.
func UpdateGrants(ctx context.Context, url string) (GrantChanges, error) {
	return updateGrants(ctx, url, "")
}

// updateGrants also gives notifier_node its first permissions, if nodeLogin is a member.
func updateGrants(ctx context.Context, url, nodeLogin string) (changes GrantChanges, err error) {
	const (
		inspect = `SELECT pg_has_role(c.relowner, 'USAGE'), CASE
				WHEN shobj_description(c.relowner, 'pg_authid') = $1 THEN regexp_replace(pg_get_userbyid(c.relowner), '_owner$', '')
				WHEN EXISTS (SELECT FROM pg_class t, aclexplode(t.relacl) a
					WHERE t.oid IN (c.oid, 'meta'::regclass) AND a.grantee = to_regrole('notifier_node')) THEN 'notifier'
				WHEN EXISTS (SELECT FROM pg_roles r WHERE r.rolname = $2 AND NOT r.rolsuper AND r.oid <> c.relowner
					AND pg_has_role(r.oid, to_regrole('notifier_node'), 'USAGE')) THEN 'notifier'
				ELSE '' END
			FROM pg_class c WHERE c.oid = 'notification'::regclass`
		// The script would revoke the permissions of a node that logs in with another role.
		otherWriters = `SELECT coalesce(string_agg(a.grantee::regrole::text, ', '), '') FROM pg_class c, aclexplode(c.relacl) a
			WHERE c.oid = 'notification'::regclass AND a.privilege_type = 'INSERT' AND a.grantee NOT IN (0, c.relowner) AND pg_get_userbyid(a.grantee) <> $1`
		// These locks keep nodes from dropping or creating a partition meanwhile.
		lock = `SELECT pg_advisory_xact_lock(hashtextextended('notifier drop', 0)), pg_advisory_xact_lock(hashtextextended('notifier partitions', 0))`
	)
	c, err := connectForMigration(ctx, url)
	if err != nil {
		return changes, err
	}
	defer func() { err = errors.Join(err, c.Close(context.WithoutCancel(ctx))) }()
	if err := checkSchemaIsNotNewer(ctx, c); errors.Is(err, ErrSchema) {
		return changes, nil
	} else if err != nil {
		return changes, err
	}
	var isOwner bool
	var prefix, others string
	if err := c.QueryRow(ctx, inspect, createdBySetup, nodeLogin).Scan(&isOwner, &prefix); err != nil || !isOwner || prefix == "" {
		return changes, err
	}
	if err := c.QueryRow(ctx, otherWriters, prefix+"_node").Scan(&others); err != nil {
		return changes, err
	}
	if others != "" {
		changes.Skipped = fmt.Sprintf("the permissions of %s_node were not updated, because that would revoke those of %s, which a node may use: "+
			"make such a role a member of %[1]s_node, revoke its own permissions, and rerun the command", prefix, others)
		return changes, nil
	}
	err = pgx.BeginTxFunc(ctx, c, readCommitted, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, withoutTimeoutsSQL+";"+lock); err != nil {
			return err
		}
		before, err := readGrants(ctx, tx)
		if err != nil {
			return err
		}
		if err := tx.Conn().PgConn().Exec(ctx, rolesScript(prefix)).Close(); err != nil {
			return err
		}
		after, err := readGrants(ctx, tx)
		changes.Changed = slices.Concat(describeGrants("granted %s ON %s TO %s", after, before), describeGrants("revoked %s ON %s FROM %s", before, after))
		return err
	})
	if err != nil {
		return GrantChanges{}, fmt.Errorf("update the permissions of %s_node: %w", prefix, err)
	}
	return changes, nil
}

// rolesScript returns deploy/roles.sql for the roles with a prefix, without its transaction.
func rolesScript(prefix string) string {
	return strings.NewReplacer("\nBEGIN;\n", "\n", "\nCOMMIT;\n", "\n",
		defaultPrefix+"_node", prefix+"_node", defaultPrefix+"_reader", prefix+"_reader", defaultPrefix+"_owner", prefix+"_owner").Replace(deploy.Roles())
}

type grant struct{ Object, Role, Privilege string }

// readGrants lists the privileges on the objects of the ledger's schema, except those of partitions and owners.
func readGrants(ctx context.Context, tx pgx.Tx) ([]grant, error) {
	const list = `WITH tables AS (SELECT * FROM pg_class
				WHERE relnamespace = (SELECT relnamespace FROM pg_class WHERE oid = 'notification'::regclass) AND NOT relispartition),
			objects (name, suffix, owner, acl) AS (
				SELECT relname::text, '', relowner, relacl FROM tables
				UNION ALL SELECT relname, ' (' || attname || ')', relowner, attacl FROM tables t JOIN pg_attribute ON attrelid = t.oid
				UNION ALL SELECT proname, '', proowner, proacl FROM pg_proc WHERE pronamespace IN (SELECT relnamespace FROM tables))
		SELECT name, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END, a.privilege_type || suffix
		FROM objects, aclexplode(acl) a WHERE a.grantee <> owner ORDER BY 3`
	return queryRows[grant](ctx, tx, list)
}

// describeGrants formats the grants that are not in except, with one line for each role and object.
func describeGrants(format string, grants, except []grant) (lines []string) {
	known := map[grant]bool{}
	for _, g := range except {
		known[g] = true
	}
	privileges := map[grant][]string{}
	for _, g := range grants {
		if !known[g] {
			on := grant{Object: g.Object, Role: g.Role}
			privileges[on] = append(privileges[on], g.Privilege)
		}
	}
	for on, list := range privileges {
		lines = append(lines, fmt.Sprintf(format, strings.Join(list, ", "), on.Object, on.Role))
	}
	slices.Sort(lines)
	return lines
}
