-- Each retention job, 'content' or 'records', visits notifications once, in ID order, so it
-- needs no index on the large tables. nid is the last notification that it visited.
CREATE TABLE IF NOT EXISTS retention_cursor (
  job TEXT PRIMARY KEY,
  nid BLOB NOT NULL
) WITHOUT ROWID;

-- Notifications that were still in use when a job visited them. The job visits them again one
-- retention period after since.
CREATE TABLE IF NOT EXISTS retention_deferred (
  job   TEXT NOT NULL,
  since INTEGER NOT NULL,
  nid   BLOB NOT NULL,
  PRIMARY KEY (job, since, nid)
) WITHOUT ROWID;
