-- The opt-outs and opt-ins that providers have reported, such as STOP and START replies. A report
-- that is already here is ignored, so that a provider's retry cannot undo a later choice.
CREATE TABLE IF NOT EXISTS choice (digest text COLLATE "C" PRIMARY KEY);

CREATE INDEX IF NOT EXISTS suppression_ended ON suppression (tenant, id) WHERE ended_at IS NOT NULL;
CREATE INDEX IF NOT EXISTS suppression_ended_subject ON suppression (subject) WHERE ended_at IS NOT NULL;

-- Opt-outs must not fail until roles.sql is run again, so grant access to the roles that
-- store suppressions.
DO $$
DECLARE
  node regrole;
BEGIN
  FOR node IN SELECT a.grantee FROM pg_class c, aclexplode(c.relacl) a
    WHERE c.oid = 'suppression'::regclass AND a.privilege_type = 'INSERT' AND a.grantee NOT IN (0, c.relowner)
  LOOP
    EXECUTE format('GRANT SELECT, INSERT ON choice TO %s', node);
  END LOOP;
END $$;
