-- Days that are past retention, but that drop_partitions cannot drop because a delivery is
-- unfinished or an idempotency key is remembered. delete_expired_records makes passes over them.
CREATE TABLE IF NOT EXISTS held_day (
  day      date PRIMARY KEY,
  due      timestamptz NOT NULL DEFAULT '-infinity',
  nid      uuid,
  next_due timestamptz
);

-- As before, but it records the days that it keeps. A scheduled message can hold its day for
-- over a year, so there can be hundreds. It finds them with at most one scan of the idempotency
-- keys, and without the lock, which would block cancellations and replays on those days.
CREATE OR REPLACE FUNCTION drop_partitions(before date) RETURNS SETOF text LANGUAGE plpgsql SECURITY DEFINER
  SET lock_timeout = '200ms' AS $$
DECLARE
  oldest date;
  keyed  date[];
  held   boolean;
  base   text;
  name   text;
BEGIN
  IF NOT pg_try_advisory_xact_lock(hashtextextended('notifier drop', 0)) THEN
    RETURN;
  END IF;
  before := least(before, (clock_timestamp() AT TIME ZONE 'UTC')::date - 1);
  FOR oldest IN
    SELECT to_date(right(c.relname, 8), 'YYYYMMDD') FROM pg_inherits i JOIN pg_class c ON c.oid = i.inhrelid
      WHERE i.inhparent = 'notification'::regclass AND right(c.relname, 8) < to_char(before, 'YYYYMMDD') ORDER BY 1
  LOOP
    held := ((SELECT nid FROM later WHERE nid >= day_bound(oldest) ORDER BY nid LIMIT 1) < day_bound(oldest + 1)) IS TRUE;
    IF NOT held AND keyed IS NULL THEN
      keyed := ARRAY(SELECT DISTINCT date '1970-01-01' + (('x' || encode(substr(uuid_send(nid), 1, 6), 'hex'))::bit(48)::bigint / 86400000)::int
        FROM idem WHERE nid < day_bound(before));
    END IF;
    IF NOT held AND oldest <> ALL (keyed) THEN
      -- No accept can commit into the day between this check and the drop.
      EXECUTE format('LOCK TABLE %I IN SHARE MODE', 'notification_' || to_char(oldest, 'YYYYMMDD'));
      IF NOT day_in_use(oldest) THEN
        DELETE FROM held_day WHERE day = oldest;
        FOREACH base IN ARRAY ARRAY['evidence', 'attempt_end', 'outcome', 'delivery', 'notification'] LOOP
          name := base || '_' || to_char(oldest, 'YYYYMMDD');
          CONTINUE WHEN to_regclass(name) IS NULL;
          EXECUTE format('DROP TABLE %I', name);
          RETURN NEXT name;
        END LOOP;
        RETURN;
      END IF;
    END IF;
    INSERT INTO held_day (day) SELECT oldest WHERE NOT EXISTS (SELECT FROM held_day WHERE day = oldest);
  END LOOP;
END $$;

-- delete_expired_records visits the next batch of notifications on a held day before the given
-- one, and deletes those that have no idempotency key and finished at least a day ago. It
-- returns false if no pass is due. Of concurrent callers, one does the work.
--
-- The next pass is due a day after the first of the remaining keys expires. If all of them
-- expire within that time, drop_partitions takes the whole day first, which is much cheaper.
--
-- It runs with the owner's privileges, because nodes may not delete history. It names the
-- day's partitions, so it locks no others.
CREATE OR REPLACE FUNCTION delete_expired_records(before date, now timestamptz, batch int) RETURNS boolean
  LANGUAGE plpgsql STRICT SECURITY DEFINER SET enable_seqscan = off SET jit = off AS $$
DECLARE
  pass     held_day;
  suffix   text;
  visited  uuid[];
  expired  uuid[];
  finished uuid[];
  expiry   timestamptz;
  base     text;
BEGIN
  IF NOT pg_try_advisory_xact_lock(hashtextextended('notifier held days', 0)) THEN
    RETURN false;
  END IF;
  SELECT * INTO pass FROM held_day WHERE day < before AND due <= now ORDER BY day LIMIT 1 FOR UPDATE;
  IF NOT FOUND THEN
    RETURN false;
  END IF;
  suffix := to_char(pass.day, '_YYYYMMDD');
  IF to_regclass('notification' || suffix) IS NULL THEN -- dropped manually
    DELETE FROM held_day WHERE day = pass.day;
    RETURN true;
  END IF;

  EXECUTE format('SELECT array_agg(nid ORDER BY nid), array_agg(nid) FILTER (WHERE keep_until IS NULL), min(keep_until) FROM (
      SELECT nid, (SELECT keep_until FROM idem i WHERE i.tenant = n.tenant AND i.key = n.key AND i.nid = n.nid)
      FROM %I n WHERE nid > $1 ORDER BY nid LIMIT $2) x', 'notification' || suffix)
    INTO visited, expired, expiry USING coalesce(pass.nid, '00000000-0000-0000-0000-000000000000'), batch;
  IF visited IS NULL THEN
    UPDATE held_day SET due = greatest(next_due, now) + interval '24 hours', nid = NULL, next_due = NULL WHERE day = pass.day;
    RETURN true;
  END IF;

  IF expired IS NOT NULL THEN
    -- A redrive takes this lock before it adds a delivery.
    EXECUTE format('SELECT ARRAY(SELECT nid FROM %I WHERE nid = ANY ($1) FOR UPDATE SKIP LOCKED)', 'notification' || suffix)
      INTO finished USING expired;
    EXECUTE format('SELECT ARRAY(SELECT nid FROM (SELECT nid, 1 AS open FROM %I WHERE nid = ANY ($1)
        UNION ALL SELECT nid, -1 FROM %I WHERE nid = ANY ($1) AND finished_at <= $2) x GROUP BY nid HAVING sum(open) = 0)',
        'delivery' || suffix, 'outcome' || suffix)
      INTO finished USING finished, least(now, clock_timestamp()) - interval '24 hours';
    IF cardinality(finished) < cardinality(expired) THEN
      expiry := now;
    END IF;
    FOREACH base IN ARRAY ARRAY['evidence', 'attempt_end', 'outcome', 'delivery', 'notification'] LOOP
      EXECUTE format('DELETE FROM %I WHERE nid = ANY ($1)', base || suffix) USING finished;
    END LOOP;
  END IF;
  UPDATE held_day SET nid = visited[cardinality(visited)], next_due = least(next_due, expiry) WHERE day = pass.day;
  RETURN true;
END $$;

REVOKE ALL ON FUNCTION delete_expired_records(date, timestamptz, int) FROM PUBLIC;
DO $$
DECLARE
  node regrole;
BEGIN
  EXECUTE format('ALTER FUNCTION drop_partitions(date) SET search_path = %I, pg_temp', current_schema());
  EXECUTE format('ALTER FUNCTION delete_expired_records(date, timestamptz, int) SET search_path = %I, pg_temp', current_schema());
  -- Retention must not wait for roles.sql, so grant access to the roles that may drop partitions.
  FOR node IN SELECT a.grantee FROM pg_proc p, aclexplode(p.proacl) a
    WHERE p.oid = 'drop_partitions(date)'::regprocedure AND a.grantee NOT IN (0, p.proowner)
  LOOP
    EXECUTE format('GRANT SELECT ON held_day TO %s', node);
    EXECUTE format('GRANT EXECUTE ON FUNCTION delete_expired_records(date, timestamptz, int) TO %s', node);
  END LOOP;
END $$;
