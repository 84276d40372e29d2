-- One row per fan-out. Its members are the rows of idem whose key starts with its id.
-- Rows are never deleted, so a late rerun is rejected instead of sent again.
CREATE TABLE IF NOT EXISTS fanout (
  tenant        text NOT NULL,
  id            text NOT NULL,
  key           text NOT NULL,
  type          text NOT NULL,
  fingerprint   bytea NOT NULL,
  created_at    timestamptz NOT NULL,
  closes_at     timestamptz NOT NULL,
  cancelled_at  timestamptz,
  cancel_reason text NOT NULL DEFAULT '',
  cancelled_by  text NOT NULL DEFAULT '',
  cancelled_why text NOT NULL DEFAULT '',
  PRIMARY KEY (tenant, id)
);
CREATE INDEX IF NOT EXISTS fanout_recent ON fanout (tenant, created_at);
