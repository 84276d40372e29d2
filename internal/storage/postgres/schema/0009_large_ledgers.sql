-- What is asked of the ledger now and then must not read all of it, or not while
-- others wait.

-- Old keys are forgotten a stretch of the table at a time, without an index. The
-- summary of stretches that there was never narrows: once pages are used again
-- every stretch seems to hold old keys.
DROP INDEX idem_keep;

-- day_in_use reports whether a delivery of a day is not finished, or a key of it
-- still remembered. The queue's key begins with the lane. For the keys it reads
-- the whole table: an index would cost each acceptance, to be used once a day.
CREATE OR REPLACE FUNCTION day_in_use(day date) RETURNS boolean LANGUAGE sql STABLE STRICT AS $$
  SELECT EXISTS (SELECT 1 FROM lane l WHERE
      (SELECT q.nid FROM q WHERE q.lane = l.id AND q.nid >= day_bound(day) AND q.nid < day_bound(day + 1) LIMIT 1) IS NOT NULL)
    OR EXISTS (SELECT 1 FROM later WHERE nid >= day_bound(day) AND nid < day_bound(day + 1))
    OR EXISTS (SELECT 1 FROM idem WHERE nid >= day_bound(day) AND nid < day_bound(day + 1))
$$;

-- drop_partitions drops the oldest day before one, whole, but keeps every day
-- that is in use; and whatever it is asked for, every day that has not ended a
-- day ago: who may call it with any date does so with rights that are not his.
-- It returns the tables that it dropped; of callers at the same time one does the
-- work. It takes one day a call, and gives up soon on a table in use: whoever
-- comes behind a lock that is waited for waits with it.
--
-- While it looks nobody can accept into the day, and everybody into all others:
-- what was accepted after the look would be lost, and its key would lead nowhere.
CREATE OR REPLACE FUNCTION drop_partitions(before date) RETURNS SETOF text LANGUAGE plpgsql SECURITY DEFINER
  SET lock_timeout = '200ms' AS $$
DECLARE
  day  date;
  base text;
  name text;
BEGIN
  IF NOT pg_try_advisory_xact_lock(hashtextextended('notifier drop', 0)) THEN
    RETURN;
  END IF;
  before := least(before, (clock_timestamp() AT TIME ZONE 'UTC')::date - 1);
  FOR day IN
    SELECT to_date(right(c.relname, 8), 'YYYYMMDD') FROM pg_inherits i JOIN pg_class c ON c.oid = i.inhrelid
      WHERE i.inhparent = 'notification'::regclass AND right(c.relname, 8) < to_char(before, 'YYYYMMDD') ORDER BY 1
  LOOP
    EXECUTE format('LOCK TABLE %I IN SHARE MODE', 'notification_' || to_char(day, 'YYYYMMDD'));
    CONTINUE WHEN day_in_use(day);
    FOREACH base IN ARRAY ARRAY['evidence', 'attempt_end', 'outcome', 'delivery', 'notification'] LOOP
      name := base || '_' || to_char(day, 'YYYYMMDD');
      CONTINUE WHEN to_regclass(name) IS NULL;
      EXECUTE format('DROP TABLE %I', name);
      RETURN NEXT name;
    END LOOP;
    RETURN;
  END LOOP;
END $$;

-- make_partitions sees to it that the days from first to last have partitions,
-- and returns how many were made. Callers at the same time wait for each other.
-- A table that is made first and then attached leaves readers and writers alone;
-- one that is made as a partition waits for a backup to end, and all others for it.
CREATE OR REPLACE FUNCTION make_partitions(first date, last date) RETURNS int LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE
  made int := 0;
  day  date;
  base text;
  name text;
BEGIN
  PERFORM pg_advisory_xact_lock(hashtextextended('notifier partitions', 0));
  FOR day IN SELECT generate_series(first, last, '1 day')::date LOOP
    FOREACH base IN ARRAY ARRAY['notification', 'delivery', 'outcome', 'attempt_end', 'evidence'] LOOP
      name := base || '_' || to_char(day, 'YYYYMMDD');
      CONTINUE WHEN to_regclass(name) IS NOT NULL;
      EXECUTE format('CREATE TABLE %I (LIKE %I INCLUDING ALL)', name, base);
      EXECUTE format('ALTER TABLE %I ATTACH PARTITION %I FOR VALUES FROM (%L) TO (%L)', base, name, day_bound(day), day_bound(day + 1));
      made := made + 1;
    END LOOP;
  END LOOP;
  RETURN made;
END $$;

-- As in 0004: replaced, a function would look for names where its caller does.
DO $$ BEGIN
  EXECUTE format('ALTER FUNCTION make_partitions(date, date) SET search_path = %I, pg_temp', current_schema());
  EXECUTE format('ALTER FUNCTION drop_partitions(date) SET search_path = %I, pg_temp', current_schema());
END $$;
