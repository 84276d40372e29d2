-- The newest version of each entity. A versioned notification that no row names is
-- stale. Rows are never deleted, so an old version is recognized however late it comes.
-- holders maps each channel to the hex id of the notification last admitted on it.
CREATE TABLE IF NOT EXISTS entity (
  digest  BLOB PRIMARY KEY,
  version INTEGER NOT NULL,
  nid     BLOB NOT NULL UNIQUE,
  holders TEXT NOT NULL DEFAULT '{}'
) WITHOUT ROWID;

-- Open routes. The active hop is abandoned at deadline, which is 0 while its timer is
-- stopped. The sweep evaluates the route at due.
CREATE TABLE IF NOT EXISTS route (
  nid      BLOB PRIMARY KEY,
  hop      INTEGER NOT NULL,
  deadline INTEGER NOT NULL,
  due      INTEGER NOT NULL
) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS route_due ON route (due);
