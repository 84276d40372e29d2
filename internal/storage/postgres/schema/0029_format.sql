-- The notifications that most recently lost against another version of the entity.
ALTER TABLE entity ADD COLUMN IF NOT EXISTS replaced bytea NOT NULL DEFAULT '';

-- Versioned notifications must not fail until roles.sql is run again, so grant access to the roles that can add entities.
DO $$
DECLARE
  node regrole;
BEGIN
  FOR node IN SELECT a.grantee FROM pg_class c, aclexplode(c.relacl) a
    WHERE c.oid = 'entity'::regclass AND a.privilege_type = 'INSERT' AND a.grantee NOT IN (0, c.relowner)
  LOOP
    EXECUTE format('GRANT UPDATE (replaced) ON entity TO %s', node);
  END LOOP;
END $$;
