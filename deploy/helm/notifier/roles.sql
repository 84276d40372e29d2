-- Least-privilege roles for the ledger. "notifier setup-postgres" applies this file, and
-- "notifier migrate" does so again once notifier_node has privileges. For a database that
-- you created yourself, run it once as the database owner or a superuser:
--
--   psql -v ON_ERROR_STOP=1 -f deploy/roles.sql "$OWNER_URL"
--
-- The script finds the ledger's schema. If the database has several ledgers, select one
-- with PGOPTIONS=-csearch_path=SCHEMA.
--
-- The script is idempotent. There are three roles:
--
--   the owner        runs "notifier migrate"; the only role that can alter tables
--   notifier_node    has the privileges that "notifier serve" needs
--   notifier_reader  has read-only access for operators, reports and monitoring
--
-- The last two are group roles. Create a login for the nodes once:
--
--   CREATE ROLE node LOGIN PASSWORD '…' IN ROLE notifier_node;
--
-- A node's credentials allow sending and delaying messages, but not updating or
-- deleting outcomes, attempts or evidence, so they cannot make a sent message appear
-- unsent. However, nodes enforce retention. Their credentials can therefore delete
-- idempotency keys early, and finished notifications from before yesterday.
-- They can also erase the content and addresses of finished notifications.
--
-- All other roles lose access to the ledger, including roles with default privileges on
-- new tables, such as Supabase's API roles. Nothing else in the database changes, so
-- other applications can share the database, the schema and the owner.

BEGIN;

-- Prefer the ledger on the search path. The rest of the script uses only its schema.
DO $$
DECLARE
  schemas text[] := ARRAY(SELECT relnamespace::regnamespace::text FROM pg_class
    WHERE relname = 'attempt_end' AND relkind = 'p' AND oid = coalesce(to_regclass('attempt_end'), oid) ORDER BY 1);
BEGIN
  IF cardinality(schemas) = 0 THEN
    RAISE 'database % has no ledger: run "notifier migrate" first', current_database();
  ELSIF cardinality(schemas) > 1 THEN
    RAISE 'there are ledgers in the schemas %: select one with PGOPTIONS=-csearch_path=SCHEMA', array_to_string(schemas, ', ');
  END IF;
  PERFORM set_config('search_path', schemas[1], true);
  -- Roles are shared by all databases, so "notifier setup-postgres -database NAME" names them after NAME.
  IF EXISTS (SELECT FROM pg_class WHERE oid = 'attempt_end'::regclass AND pg_get_userbyid(relowner) <> 'notifier_owner'
      AND shobj_description(relowner, 'pg_authid') = 'Created by notifier setup-postgres') THEN
    RAISE 'this ledger has roles of its own: run "notifier migrate" instead';
  END IF;
END $$;

-- CREATEROLE is required only if the roles do not exist yet.
DO $$
DECLARE
  wanted text;
BEGIN
  FOREACH wanted IN ARRAY ARRAY['notifier_node', 'notifier_reader'] LOOP
    CONTINUE WHEN EXISTS (SELECT 1 FROM pg_roles WHERE rolname = wanted);
    BEGIN
      EXECUTE format('CREATE ROLE %I NOLOGIN', wanted);
    EXCEPTION WHEN duplicate_object OR unique_violation THEN
      NULL; -- created concurrently: roles are shared by all databases
    END;
  END LOOP;
END $$;

DO $$ BEGIN
  EXECUTE format('GRANT CONNECT ON DATABASE %I TO notifier_node, notifier_reader', current_database());
  EXECUTE format('GRANT USAGE ON SCHEMA %I TO notifier_node, notifier_reader', current_schema());
  -- Other applications may depend on this privilege, so the administrator must decide.
  IF has_schema_privilege('public', current_schema(), 'CREATE') THEN
    RAISE WARNING 'every role can create functions in the schema %, which the ledger could then run as its owner', current_schema()
      USING HINT = format('Grant CREATE to the roles that need it, then run: REVOKE CREATE ON SCHEMA %I FROM PUBLIC', current_schema());
  END IF;
END $$;

-- Revoke all privileges on the ledger's objects except the owner's, and admit readers.
DO $$
DECLARE
  parents CONSTANT regclass[] := '{
    account_sender, attempt_end, choice, consent, delivery, dictionary, directory, entity, event,
    event_feed, event_inbox, evidence, fanout, flow, held_day, idem, journal_state, key_use, lane, later,
    link_secret, lost_record, mark, meta, notification, outcome, pause, policy, queue, receipt, region, retention_cursor,
    retention_deferred, revoked_session, route, schema_version, suppression, tally, tally_added,
    terms, type_name, type_rename, unjournaled, unsubscription}';
  tables CONSTANT regclass[] := parents || ARRAY(SELECT inhrelid::regclass FROM pg_inherits WHERE inhparent = ANY (parents));
  -- These are the SECURITY DEFINER functions. The last two exist only with the event feed.
  functions CONSTANT regprocedure[] := ARRAY[
    to_regprocedure('make_partitions(date, date)'),
    to_regprocedure('drop_partitions(date)'),
    to_regprocedure('delete_expired_records(date, timestamptz, int)'),
    to_regprocedure('erase_notifications(uuid[], timestamptz, boolean)'),
    to_regprocedure('capture_evidence()'),
    to_regprocedure('capture_outcome()')];
  revocation text;
  granting text;
BEGIN
  FOR revocation IN
    WITH objects (name, owner, acl) AS (
      SELECT 'TABLE ' || oid::regclass, relowner, relacl FROM pg_class WHERE oid = ANY (tables)
      UNION ALL
      SELECT 'SEQUENCE ' || c.oid::regclass, c.relowner, c.relacl FROM pg_class c
        JOIN pg_depend d ON d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.deptype IN ('a', 'i')
        WHERE c.relkind = 'S' AND d.refobjid = ANY (tables)
      UNION ALL
      -- PUBLIC can execute a function that has no ACL, as after "pg_restore --no-acl".
      SELECT 'FUNCTION ' || oid::regprocedure, proowner, coalesce(proacl, acldefault('f', proowner)) FROM pg_proc
        WHERE oid = ANY (functions)
    )
    SELECT DISTINCT format('REVOKE ALL ON %s FROM %s CASCADE', o.name, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END)
      FROM objects o, aclexplode(o.acl) a WHERE a.grantee <> o.owner
  LOOP
    EXECUTE revocation;
  END LOOP;
  -- Readers must not see link_secret, which would let them forge unsubscribe links.
  -- They must not see content either, or the hashes from which a short code can be recovered.
  FOR granting IN
    SELECT format('GRANT SELECT%s ON %s TO notifier_reader',
        CASE WHEN bool_or(hidden) THEN ' (' || string_agg(quote_ident(attname), ', ') FILTER (WHERE NOT hidden) || ')' END, attrelid::regclass)
      FROM pg_attribute, LATERAL (SELECT attname IN ('content', 'attachment_data', 'fingerprint', 'parts') AS hidden) h
      WHERE attrelid = ANY (array_remove(tables, 'link_secret'::regclass)) AND attnum > 0 AND NOT attisdropped GROUP BY attrelid
  LOOP
    EXECUTE granting;
  END LOOP;
END $$;

-- The ledger's identity and schema version.
GRANT SELECT ON meta, schema_version TO notifier_node;
GRANT SELECT, INSERT ON region TO notifier_node;

-- The secret that protects unsubscribe links.
GRANT SELECT ON link_secret TO notifier_node;

-- The tenant or fan-out that each queue serves.
GRANT SELECT, INSERT, UPDATE (name, seen) ON flow TO notifier_node;

-- Append-only lookup tables.
GRANT SELECT, INSERT ON lane, terms, policy TO notifier_node;

-- Idempotency keys. UPDATE is needed only to lock expired rows before deleting them, so
-- it is limited to the least sensitive column.
GRANT SELECT, INSERT, DELETE, UPDATE (keep_until) ON idem TO notifier_node;

-- Append-only history. Partitions are accessed through their parent table and need no
-- grants.
GRANT SELECT, INSERT ON notification, delivery, outcome, attempt_end, evidence TO notifier_node;
GRANT UPDATE (repeats) ON notification TO notifier_node;

-- The dictionaries for compressing content, deleted when no content needs them.
GRANT SELECT, INSERT, DELETE ON dictionary TO notifier_node;

-- The queue and pauses. Ended pauses are kept for auditing.
GRANT SELECT, INSERT, UPDATE, DELETE ON queue, later TO notifier_node;
GRANT SELECT, INSERT, UPDATE (resumed_at, resumed_by, resume_why, released, declined, report, gap_start) ON pause TO notifier_node;

-- Open routes, and entity versions, which are never deleted.
GRANT SELECT, INSERT, UPDATE (hop, deadline, due, priority, queued_for), DELETE ON route TO notifier_node;
GRANT SELECT, INSERT, UPDATE (version, nid, holders, replaced) ON entity TO notifier_node;

-- Fan-outs, which are never deleted.
GRANT SELECT, INSERT, UPDATE (cancelled_at, cancel_reason, cancelled_by, cancelled_why) ON fanout TO notifier_node;

-- Removed suppressions are kept for auditing.
GRANT SELECT, INSERT, UPDATE (since, evidence, placed_by, at, ended_at, ended_by, ended_why,
  nid, ordinal, account, sender, list, topic, refusal, spares_codes) ON suppression TO notifier_node;

-- The opt-outs and opt-ins that providers report, which are never deleted.
GRANT SELECT, INSERT, UPDATE (status, chosen_at, stored_at) ON consent TO notifier_node;
GRANT SELECT, INSERT ON choice TO notifier_node;

-- The names of types and the numbers of accounts, which opt-outs follow when they change.
GRANT SELECT, INSERT, UPDATE (configured, estimated) ON type_name TO notifier_node;
GRANT SELECT, INSERT, DELETE ON type_rename TO notifier_node;
GRANT SELECT, INSERT ON account_sender TO notifier_node;

-- Unmatched receipts wait here until they expire or match a delivery and move to
-- evidence.
GRANT SELECT, INSERT, DELETE ON receipt TO notifier_node;

-- The search index of recipients and addresses, deleted along with the notifications.
GRANT SELECT, INSERT, DELETE ON directory TO notifier_node;

-- Per-minute statistics, deleted along with the notifications.
GRANT SELECT, INSERT, UPDATE (count), DELETE ON tally TO notifier_node;
GRANT SELECT, INSERT, UPDATE (number, at), DELETE ON tally_added TO notifier_node;

-- Signing out of the dashboard revokes the session until its cookie has expired.
GRANT SELECT, INSERT, DELETE ON revoked_session TO notifier_node;

-- The last use of each API key.
GRANT SELECT, INSERT, UPDATE (used_at) ON key_use TO notifier_node;

-- The event feed. The triggers that fill the inbox run as the owner.
GRANT SELECT, DELETE ON event_inbox TO notifier_node;
GRANT SELECT, INSERT, DELETE ON event TO notifier_node;
GRANT SELECT, INSERT, UPDATE ON event_feed TO notifier_node;
GRANT SELECT, INSERT, UPDATE (seq) ON unsubscription TO notifier_node;

-- Nodes advance the mark every second to detect lost commits.
GRANT SELECT, UPDATE ON mark TO notifier_node;

-- The journal, which repairs a restored ledger. UPDATE is needed only to lock the rows of
-- unjournaled before deleting them.
GRANT SELECT, UPDATE (name, position, skips, repair) ON journal_state TO notifier_node;
GRANT SELECT, INSERT, UPDATE (at), DELETE ON unjournaled TO notifier_node;
GRANT SELECT, INSERT, DELETE ON lost_record TO notifier_node;

-- Daily partitions. Those with unfinished deliveries or live idempotency keys are never
-- dropped.
GRANT EXECUTE ON FUNCTION make_partitions(date, date), drop_partitions(date) TO notifier_node;

-- Retention on days that cannot be dropped yet.
GRANT EXECUTE ON FUNCTION delete_expired_records(date, timestamptz, int) TO notifier_node;
GRANT SELECT ON held_day TO notifier_node;

-- Content retention and "notifier forget".
GRANT EXECUTE ON FUNCTION erase_notifications(uuid[], timestamptz, boolean) TO notifier_node;
GRANT SELECT, UPDATE (nid) ON retention_cursor TO notifier_node;
GRANT SELECT, INSERT, DELETE ON retention_deferred TO notifier_node;

-- Each partition is a new table, to which the owner's default privileges apply. Other
-- applications may rely on those, so this version of the ledger's function revokes them
-- from each partition. It also never mistakes a caller's temporary table for a partition.
CREATE OR REPLACE FUNCTION make_partitions(first date, last date) RETURNS int LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE
  made int := 0;
  day  date;
  base text;
  name text;
  others text;
BEGIN
  PERFORM pg_advisory_xact_lock(hashtextextended('notifier partitions', 0));
  FOR day IN SELECT generate_series(first, last, '1 day')::date LOOP
    FOREACH base IN ARRAY ARRAY['notification', 'delivery', 'outcome', 'attempt_end', 'evidence'] LOOP
      name := base || '_' || to_char(day, 'YYYYMMDD');
      IF to_regclass('pg_temp.' || name) IS NOT NULL THEN
        RAISE 'the temporary table % has the name of a partition: drop it', name;
      END IF;
      CONTINUE WHEN to_regclass(name) IS NOT NULL;
      EXECUTE format('CREATE TABLE %I (LIKE %I INCLUDING ALL)', name, base);
      SELECT string_agg(DISTINCT CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END, ', ') INTO others
        FROM pg_class c, aclexplode(c.relacl) a
        WHERE c.oid = to_regclass(name) AND a.grantee <> c.relowner;
      IF others IS NOT NULL THEN
        EXECUTE format('REVOKE ALL ON %I FROM %s', name, others);
      END IF;
      EXECUTE format('ALTER TABLE %I ATTACH PARTITION %I FOR VALUES FROM (%L) TO (%L)', base, name, day_bound(day), day_bound(day + 1));
      made := made + 1;
    END LOOP;
  END LOOP;
  RETURN made;
END $$;

-- pg_temp is listed last because it would otherwise be searched first.
DO $$ BEGIN
  EXECUTE format('ALTER FUNCTION make_partitions(date, date) SET search_path = %I, pg_temp', current_schema());
  EXECUTE format('ALTER FUNCTION drop_partitions(date) SET search_path = %I, pg_temp', current_schema());
END $$;

COMMIT;
