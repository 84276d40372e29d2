-- One row per fan-out. Its members are the rows of idem whose key starts with its id.
-- Rows are never deleted, so a late rerun is rejected instead of sent again.
CREATE TABLE IF NOT EXISTS fanout (
  tenant        TEXT NOT NULL,
  id            TEXT NOT NULL,
  key           TEXT NOT NULL,
  type          TEXT NOT NULL,
  fingerprint   BLOB NOT NULL,
  created_at    INTEGER NOT NULL,
  closes_at     INTEGER NOT NULL,
  cancelled_at  INTEGER NOT NULL DEFAULT 0,
  cancel_reason TEXT NOT NULL DEFAULT '',
  cancelled_by  TEXT NOT NULL DEFAULT '',
  cancelled_why TEXT NOT NULL DEFAULT '',
  PRIMARY KEY (tenant, id)
) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS fanout_recent ON fanout (tenant, created_at);
