-- The sweep evaluates due routes by priority. A bulk route whose hop only waits in its
-- account's queue is not polled: queued_for names the account, and the sweep reads these routes
-- when that account fails.
ALTER TABLE route ADD COLUMN IF NOT EXISTS priority text NOT NULL DEFAULT 'normal', ADD COLUMN IF NOT EXISTS queued_for text;
-- Earlier releases need route_due. The expression keeps the planner from choosing that index,
-- through which one priority would scan the others.
CREATE INDEX IF NOT EXISTS route_priority ON route (priority, (due AT TIME ZONE 'UTC'));
CREATE INDEX IF NOT EXISTS route_queued ON route (queued_for) WHERE queued_for IS NOT NULL;

-- Routes must not stop until roles.sql is run again, so grant access to the roles that have it.
DO $$
DECLARE
  node regrole;
BEGIN
  FOR node IN SELECT a.grantee FROM pg_class c, aclexplode(c.relacl) a
    WHERE c.oid = 'route'::regclass AND a.privilege_type = 'DELETE' AND a.grantee NOT IN (0, c.relowner)
  LOOP
    EXECUTE format('GRANT UPDATE (priority, queued_for) ON route TO %s', node);
  END LOOP;
END $$;
