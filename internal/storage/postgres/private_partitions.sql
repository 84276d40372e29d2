-- Each partition is a new table, to which the owner's default privileges apply. This version of make_partitions
-- revokes those of the public roles. The version in deploy/roles.sql does so for every role.
CREATE OR REPLACE FUNCTION make_partitions(first date, last date) RETURNS int LANGUAGE plpgsql SECURITY DEFINER
SET search_path FROM CURRENT AS $$
DECLARE
  made int := 0;
  day  date;
  base text;
  name text;
  public_roles text := concat_ws(', ', 'PUBLIC', to_regrole('anon'), to_regrole('authenticated'));
BEGIN
  PERFORM pg_advisory_xact_lock(hashtextextended('notifier partitions', 0));
  FOR day IN SELECT generate_series(first, last, '1 day')::date LOOP
    FOREACH base IN ARRAY ARRAY['notification', 'delivery', 'outcome', 'attempt_end', 'evidence'] LOOP
      name := base || '_' || to_char(day, 'YYYYMMDD');
      CONTINUE WHEN to_regclass(name) IS NOT NULL;
      EXECUTE format('CREATE TABLE %I (LIKE %I INCLUDING ALL)', name, base);
      EXECUTE format('REVOKE ALL ON %I FROM %s', name, public_roles);
      EXECUTE format('ALTER TABLE %I ATTACH PARTITION %I FOR VALUES FROM (%L) TO (%L)', base, name, day_bound(day), day_bound(day + 1));
      made := made + 1;
    END LOOP;
  END LOOP;
  RETURN made;
END $$
