-- Retention counts from a notification's last outcome, so that a reminder or a late redrive stays
-- in the usage report of the month in which it was sent.
ALTER TABLE held_day ADD COLUMN IF NOT EXISTS last_outcome date;

-- As before, but it also keeps a day that has an outcome on or after the given day. It stores
-- the date of that outcome, and does not scan the day again until then.
CREATE OR REPLACE FUNCTION drop_partitions(before date) RETURNS SETOF text LANGUAGE plpgsql SECURITY DEFINER
  SET lock_timeout = '200ms' AS $$
DECLARE
  oldest date;
  keyed  date[];
  held   boolean;
  ended  date;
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
    held := held OR EXISTS (SELECT FROM held_day WHERE day = oldest AND last_outcome >= before);
    IF NOT held AND keyed IS NULL THEN
      keyed := ARRAY(SELECT DISTINCT date '1970-01-01' + (('x' || encode(substr(uuid_send(nid), 1, 6), 'hex'))::bit(48)::bigint / 86400000)::int
        FROM idem WHERE nid < day_bound(before));
    END IF;
    IF NOT held AND oldest <> ALL (keyed) THEN
      name := 'outcome_' || to_char(oldest, 'YYYYMMDD');
      IF to_regclass(name) IS NOT NULL THEN
        EXECUTE format('SELECT (max(finished_at) AT TIME ZONE ''UTC'')::date FROM %I', name) INTO ended;
        IF ended >= before THEN
          INSERT INTO held_day (day, last_outcome) VALUES (oldest, ended) ON CONFLICT (day) DO UPDATE SET last_outcome = ended;
          CONTINUE;
        END IF;
      END IF;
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

-- As before, but it keeps the notifications that finished on or after the given day.
--
-- Nearly every day has outcomes after midnight, and dropping a day is much cheaper than deleting
-- its rows. It therefore skips a day that drop_partitions will take within a week.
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
  SELECT * INTO pass FROM held_day WHERE day < before AND due <= now
    AND (last_outcome BETWEEN before - 1 AND before + 6) IS NOT TRUE ORDER BY day LIMIT 1 FOR UPDATE;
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
      INTO finished USING finished, least(before::timestamp AT TIME ZONE 'UTC', least(now, clock_timestamp()) - interval '24 hours');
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

DO $$ BEGIN
  EXECUTE format('ALTER FUNCTION drop_partitions(date) SET search_path = %I, pg_temp', current_schema());
  EXECUTE format('ALTER FUNCTION delete_expired_records(date, timestamptz, int) SET search_path = %I, pg_temp', current_schema());
END $$;
