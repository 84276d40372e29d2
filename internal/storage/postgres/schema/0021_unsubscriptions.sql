-- Unsubscribes for the event feed, stored in the same commit as their suppression. The key
-- makes a repeated click a no-op. seq is the sequence number of the event that reported the
-- unsubscribe, or NULL until then. Like suppressions, the rows outlive their deliveries.
CREATE TABLE IF NOT EXISTS unsubscription (
  nid         uuid NOT NULL,
  ch          int NOT NULL,
  suppression text COLLATE "C" NOT NULL,
  tenant      text NOT NULL,
  type        text NOT NULL,
  at          timestamptz NOT NULL,
  seq         bigint,
  PRIMARY KEY (nid, ch, suppression)
);
CREATE INDEX IF NOT EXISTS unsubscription_unpublished ON unsubscription (at) WHERE seq IS NULL;

-- Unsubscribe links must not fail until roles.sql is run again, so grant access to the roles
-- that publish events.
DO $$
DECLARE
  node regrole;
BEGIN
  FOR node IN SELECT a.grantee FROM pg_class c, aclexplode(c.relacl) a
    WHERE c.oid = 'event_feed'::regclass AND a.privilege_type = 'UPDATE' AND a.grantee NOT IN (0, c.relowner)
  LOOP
    EXECUTE format('GRANT SELECT, INSERT, UPDATE (seq) ON unsubscription TO %s', node);
  END LOOP;
END $$;
