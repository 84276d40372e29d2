-- day_in_use reports whether a delivery of a day is not finished, or a key of it
-- still remembered.
CREATE FUNCTION day_in_use(day date) RETURNS boolean LANGUAGE sql STABLE STRICT AS $$
  SELECT EXISTS (SELECT 1 FROM q WHERE nid >= day_bound(day) AND nid < day_bound(day + 1))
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
-- It looks a second time once nobody else can accept: what was accepted since the
-- first look would be lost, and its key would lead nowhere.
CREATE OR REPLACE FUNCTION drop_partitions(before date) RETURNS SETOF text LANGUAGE plpgsql SECURITY DEFINER
  SET lock_timeout = '200ms' AS $$
DECLARE
  day  date;
  base text;
  name text;
BEGIN
  IF NOT pg_try_advisory_xact_lock(hashtextextended('notifier partitions', 0)) THEN
    RETURN;
  END IF;
  before := least(before, (clock_timestamp() AT TIME ZONE 'UTC')::date - 1);
  FOR day IN
    SELECT to_date(right(c.relname, 8), 'YYYYMMDD') FROM pg_inherits i JOIN pg_class c ON c.oid = i.inhrelid
      WHERE i.inhparent = 'notification'::regclass AND right(c.relname, 8) < to_char(before, 'YYYYMMDD') ORDER BY 1
  LOOP
    CONTINUE WHEN day_in_use(day);
    LOCK TABLE ONLY notification IN ACCESS EXCLUSIVE MODE;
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

-- As in 0004: replaced, the function would look for names where its caller does.
DO $$ BEGIN
  EXECUTE format('ALTER FUNCTION drop_partitions(date) SET search_path = %I, pg_temp', current_schema());
END $$;
