-- Content retention visits notifications once, in ID order, so it needs no index on the large
-- tables. nid is the last notification that it visited.
CREATE TABLE IF NOT EXISTS retention_cursor (
  one boolean PRIMARY KEY DEFAULT true CHECK (one),
  nid uuid NOT NULL DEFAULT '00000000-0000-0000-0000-000000000000'
);
INSERT INTO retention_cursor DEFAULT VALUES ON CONFLICT DO NOTHING;

-- Notifications that were still in use when they were visited. They are visited again one
-- retention period after since.
CREATE TABLE IF NOT EXISTS retention_deferred (
  since timestamptz NOT NULL,
  nid   uuid NOT NULL,
  PRIMARY KEY (since, nid)
);

-- erase_notifications erases the content of the notifications whose deliveries all ended by
-- ended_by and, if personal is true, everything else that identifies the recipient. It returns
-- the other notifications with the time they ended, which is infinity if they are unfinished.
--
-- It runs with the owner's privileges, because nodes may not update history. It cannot change
-- an outcome or the content of an unfinished delivery. Custom plans skip the other partitions.
CREATE OR REPLACE FUNCTION erase_notifications(ids uuid[], ended_by timestamptz, personal boolean)
  RETURNS TABLE (kept uuid, ended_at timestamptz) LANGUAGE plpgsql STRICT SECURITY DEFINER
  SET plan_cache_mode = force_custom_plan SET enable_seqscan = off AS $$
DECLARE
  finished uuid[] := '{}';
BEGIN
  -- A redrive takes this lock before it copies the content.
  PERFORM FROM notification WHERE nid = ANY (ids) ORDER BY nid FOR UPDATE;
  FOR kept, ended_at IN
    SELECT nid, CASE WHEN sum(unfinished) = 0 THEN max(finished_at) ELSE 'infinity' END FROM (
      SELECT nid, -1 AS unfinished, finished_at FROM outcome WHERE nid = ANY (ids)
      UNION ALL SELECT nid, 1, NULL FROM delivery WHERE nid = ANY (ids)) x GROUP BY nid
  LOOP
    IF isfinite(ended_at) AND ended_at <= ended_by THEN
      finished := finished || kept;
    ELSE
      RETURN NEXT;
    END IF;
  END LOOP;

  UPDATE delivery SET content = NULL WHERE nid = ANY (finished) AND content IS NOT NULL;
  UPDATE notification SET attachments = NULL, attachment_data = NULL WHERE nid = ANY (finished) AND attachments IS NOT NULL;
  IF NOT personal THEN
    RETURN;
  END IF;
  UPDATE notification SET recipient = '' WHERE nid = ANY (finished);
  UPDATE delivery SET address = 't', collapse_id = 't' WHERE nid = ANY (finished); -- packed empty text
  -- Receipts are matched by provider_id, so it stays unless it is a URL, which may contain the address.
  UPDATE outcome SET provider_status = '', provider_id = regexp_replace(provider_id, '.*://.*', '') WHERE nid = ANY (finished);
  UPDATE attempt_end SET provider_status = '', provider_id = regexp_replace(provider_id, '.*://.*', '') WHERE nid = ANY (finished);
  UPDATE evidence SET provider_status = '', provider_id = regexp_replace(provider_id, '.*://.*', ''), why = '' WHERE nid = ANY (finished);
  DELETE FROM receipt WHERE nid = ANY (finished);
END $$;

REVOKE ALL ON FUNCTION erase_notifications(uuid[], timestamptz, boolean) FROM PUBLIC;
DO $$ BEGIN
  EXECUTE format('ALTER FUNCTION erase_notifications(uuid[], timestamptz, boolean) SET search_path = %I, pg_temp', current_schema());
END $$;
