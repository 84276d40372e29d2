-- Least-privilege roles for the ledger. Run this file after every "notifier migrate",
-- as the database owner or a superuser:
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
-- All other roles lose access, including roles with default privileges on new tables,
-- such as Supabase's API roles. Because each daily partition is a new table, the script
-- also revokes the owner's default privileges. Other tables that the owner creates
-- later need explicit grants. To avoid that, give the ledger a dedicated database or
-- owner.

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

-- A temporary table could shadow a ledger table in a SECURITY DEFINER function. Other
-- roles keep CONNECT because other applications may share this database.
DO $$ BEGIN
  EXECUTE format('REVOKE TEMPORARY ON DATABASE %I FROM PUBLIC', current_database());
  EXECUTE format('GRANT CONNECT ON DATABASE %I TO notifier_node, notifier_reader', current_database());
  EXECUTE format('REVOKE CREATE ON SCHEMA %I FROM PUBLIC', current_schema());
  EXECUTE format('GRANT USAGE ON SCHEMA %I TO notifier_node, notifier_reader', current_schema());
  -- Remove privileges granted by earlier versions of this script.
  EXECUTE format('REVOKE ALL ON ALL TABLES IN SCHEMA %I FROM notifier_node, notifier_reader', current_schema());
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

-- The queue and pauses. Ended pauses are kept for auditing.
GRANT SELECT, INSERT, UPDATE, DELETE ON q, later TO notifier_node;
GRANT SELECT, INSERT, UPDATE (resumed_at, resumed_by, resume_why, released, declined) ON pause TO notifier_node;

-- Open routes, and entity versions, which are never deleted.
GRANT SELECT, INSERT, UPDATE (hop, deadline, due, priority, queued_for), DELETE ON route TO notifier_node;
GRANT SELECT, INSERT, UPDATE (version, nid, holders) ON entity TO notifier_node;

-- Fan-outs, which are never deleted.
GRANT SELECT, INSERT, UPDATE (cancelled_at, cancel_reason, cancelled_by, cancelled_why) ON fanout TO notifier_node;

-- Removed suppressions are kept for auditing.
GRANT SELECT, INSERT, UPDATE (since, evidence, placed_by, at, ended_at, ended_by, ended_why) ON suppression TO notifier_node;
GRANT SELECT, INSERT ON choice TO notifier_node;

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

-- The event feed. The triggers that fill the inbox run as the owner.
GRANT SELECT, DELETE ON event_inbox TO notifier_node;
GRANT SELECT, INSERT, DELETE ON event TO notifier_node;
GRANT SELECT, INSERT, UPDATE ON event_feed TO notifier_node;
GRANT SELECT, INSERT, UPDATE (seq) ON unsubscription TO notifier_node;

-- Nodes advance the mark every second to detect lost commits.
GRANT SELECT, UPDATE ON mark TO notifier_node;

-- SECURITY DEFINER functions create and drop partitions, so PUBLIC must not execute
-- them. Partitions with unfinished deliveries or live idempotency keys are never
-- dropped. pg_temp is listed last because it would otherwise be searched first.
REVOKE ALL ON FUNCTION make_partitions(date, date), drop_partitions(date) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION make_partitions(date, date), drop_partitions(date) TO notifier_node;
DO $$ BEGIN
  EXECUTE format('ALTER FUNCTION make_partitions(date, date) SET search_path = %I, pg_temp', current_schema());
  EXECUTE format('ALTER FUNCTION drop_partitions(date) SET search_path = %I, pg_temp', current_schema());
END $$;

-- Retention on days that cannot be dropped yet.
GRANT EXECUTE ON FUNCTION delete_expired_records(date, timestamptz, int) TO notifier_node;
GRANT SELECT ON held_day TO notifier_node;

-- Content retention and "notifier forget".
GRANT EXECUTE ON FUNCTION erase_notifications(uuid[], timestamptz, boolean) TO notifier_node;
GRANT SELECT, UPDATE (nid) ON retention_cursor TO notifier_node;
GRANT SELECT, INSERT, DELETE ON retention_deferred TO notifier_node;

-- Readers must not see link_secret, which would let them forge unsubscribe links.
DO $$ BEGIN
  EXECUTE format('GRANT SELECT ON ALL TABLES IN SCHEMA %I TO notifier_reader', current_schema());
END $$;
REVOKE ALL ON link_secret FROM notifier_reader;

-- Revoke all other roles' privileges on the tables granted to notifier_node above and
-- on their partitions. Unrelated objects in the schema are not changed.
DO $$
DECLARE
  ours CONSTANT oid[] := ARRAY['notifier_node'::regrole, 'notifier_reader'::regrole];
  ledger CONSTANT regnamespace := quote_ident(current_schema());
  shut text;
BEGIN
  FOR shut IN
    WITH RECURSIVE tables AS (
      SELECT c.oid FROM pg_class c, aclexplode(c.relacl) a
        WHERE c.relnamespace = ledger AND c.relkind IN ('r', 'p') AND a.grantee = 'notifier_node'::regrole
      UNION
      SELECT i.inhrelid FROM pg_inherits i JOIN tables t ON t.oid = i.inhparent
    ), things AS (
      SELECT 'TABLE ' || c.oid::regclass AS name, c.relowner AS owner, c.relacl AS acl FROM pg_class c JOIN tables t ON t.oid = c.oid
      UNION ALL
      SELECT 'SEQUENCE ' || c.oid::regclass, c.relowner, c.relacl FROM pg_class c
        JOIN pg_depend d ON d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.deptype IN ('a', 'i')
        JOIN tables t ON t.oid = d.refobjid WHERE c.relkind = 'S'
      UNION ALL
      SELECT 'FUNCTION ' || p.oid::regprocedure, p.proowner, p.proacl FROM pg_proc p
        WHERE p.oid IN ('make_partitions(date, date)'::regprocedure, 'drop_partitions(date)'::regprocedure,
          'erase_notifications(uuid[], timestamptz, boolean)'::regprocedure, 'delete_expired_records(date, timestamptz, int)'::regprocedure)
    )
    SELECT DISTINCT format('REVOKE ALL ON %s FROM %s CASCADE', t.name, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END)
      FROM things t, aclexplode(t.acl) a WHERE a.grantee <> t.owner AND a.grantee <> ALL (ours)
    UNION ALL
    SELECT DISTINCT format('ALTER DEFAULT PRIVILEGES FOR ROLE %s %s REVOKE ALL ON TABLES FROM %s', d.defaclrole::regrole,
        CASE d.defaclnamespace WHEN 0 THEN '' ELSE 'IN SCHEMA ' || ledger::text END, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END)
      FROM pg_default_acl d, aclexplode(d.defaclacl) a
      WHERE d.defaclobjtype = 'r' AND d.defaclnamespace IN (0, ledger::oid) AND a.grantee <> d.defaclrole AND a.grantee <> ALL (ours)
        AND d.defaclrole = (SELECT p.proowner FROM pg_proc p WHERE p.oid = 'make_partitions(date, date)'::regprocedure)
  LOOP
    EXECUTE shut;
  END LOOP;
END $$;

COMMIT;
