-- The newest version of each entity. A versioned notification that no row names is
-- stale. Rows are never deleted, so an old version is recognized however late it comes.
-- holders maps each channel to the notification that was last admitted on it.
CREATE TABLE IF NOT EXISTS entity (
  digest  bytea PRIMARY KEY,
  version bigint NOT NULL,
  nid     uuid NOT NULL UNIQUE,
  holders jsonb NOT NULL DEFAULT '{}'
);

-- Open routes. The active hop is abandoned at deadline, which is null while its timer is
-- stopped. The sweep evaluates the route at due.
CREATE TABLE IF NOT EXISTS route (
  nid      uuid PRIMARY KEY,
  hop      int NOT NULL,
  deadline timestamptz,
  due      timestamptz NOT NULL
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_cost_delay = 0);
CREATE INDEX IF NOT EXISTS route_due ON route (due);
