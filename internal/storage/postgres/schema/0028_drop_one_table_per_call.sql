-- As before, but it drops one table per call. Dropping a partition locks its parent, and queries
-- lock the five parents in various orders. A transaction that needs several of them therefore
-- deadlocks with ordinary traffic until its lock timeout.
--
-- A day's notifications are dropped first, which hides the rest of the day from readers.
CREATE OR REPLACE FUNCTION drop_partitions(before date) RETURNS SETOF text LANGUAGE plpgsql SECURITY DEFINER
  SET lock_timeout = '200ms' AS $$
DECLARE
  -- Without its outcome, a delivery would look unfinished, and without its evidence, an outcome unresolved.
  others regclass[] := ARRAY['delivery', 'outcome', 'attempt_end', 'evidence'];
  oldest date;
  keyed  date[];
  held   boolean;
  ended  date;
  name   text;
BEGIN
  IF NOT pg_try_advisory_xact_lock(hashtextextended('notifier drop', 0)) THEN
    RETURN;
  END IF;
  before := least(before, (clock_timestamp() AT TIME ZONE 'UTC')::date - 1);

  -- Finish a day whose notifications are gone.
  SELECT c.relname INTO name FROM pg_inherits i JOIN pg_class c ON c.oid = i.inhrelid
    WHERE i.inhparent = ANY (others)
      AND c.relname ~ '_[0-9]{8}$' AND right(c.relname, 8) < to_char(before, 'YYYYMMDD')
      AND to_regclass('notification_' || right(c.relname, 8)) IS NULL
    ORDER BY array_position(others, i.inhparent::regclass) LIMIT 1;
  IF FOUND THEN
    EXECUTE format('DROP TABLE %I', name);
    RETURN NEXT name;
    RETURN;
  END IF;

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
      name := 'notification_' || to_char(oldest, 'YYYYMMDD');
      EXECUTE format('LOCK TABLE %I IN SHARE MODE', name);
      IF NOT day_in_use(oldest) THEN
        DELETE FROM held_day WHERE day = oldest;
        EXECUTE format('DROP TABLE %I', name);
        RETURN NEXT name;
        RETURN;
      END IF;
    END IF;
    INSERT INTO held_day (day) SELECT oldest WHERE NOT EXISTS (SELECT FROM held_day WHERE day = oldest);
  END LOOP;
END $$;

DO $$ BEGIN
  EXECUTE format('ALTER FUNCTION drop_partitions(date) SET search_path = %I, pg_temp', current_schema());
END $$;
