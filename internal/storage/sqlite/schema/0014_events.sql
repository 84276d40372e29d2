-- Deliveries whose result may have changed. Temporary triggers fill this table while events
-- are configured.
CREATE TABLE IF NOT EXISTS event_inbox (
  id  INTEGER PRIMARY KEY,
  nid BLOB NOT NULL,
  ch  INTEGER NOT NULL,
  at  INTEGER NOT NULL
);

-- A tenant's events in (trimmed, head] are retained. Those up to pushed were acknowledged by
-- the webhook receiver, and those in (pushed, push_end] make up the current webhook.
CREATE TABLE IF NOT EXISTS event_feed (
  tenant       TEXT PRIMARY KEY,
  active_until INTEGER NOT NULL,
  head         INTEGER NOT NULL DEFAULT 0,
  trimmed      INTEGER NOT NULL DEFAULT 0,
  trimmed_tag  INTEGER NOT NULL DEFAULT 0,
  pushed       INTEGER NOT NULL DEFAULT 0,
  push_end     INTEGER NOT NULL DEFAULT 0,
  lease_token  INTEGER,
  lease_until  INTEGER NOT NULL DEFAULT 0,
  failures     INTEGER NOT NULL DEFAULT 0,
  last_error   TEXT NOT NULL DEFAULT ''
) WITHOUT ROWID;

-- Events hold no personal data. The key, recipient and address are joined on read.
CREATE TABLE IF NOT EXISTS event (
  tenant       TEXT NOT NULL,
  seq          INTEGER NOT NULL,
  tag          INTEGER NOT NULL,
  at           INTEGER NOT NULL,
  published_at INTEGER NOT NULL,
  nid          BLOB NOT NULL,
  ch           INTEGER NOT NULL,
  type         TEXT NOT NULL,
  channel      TEXT NOT NULL,
  account      TEXT NOT NULL,
  state        TEXT NOT NULL,
  reason       TEXT NOT NULL,
  complaint    INTEGER NOT NULL,
  PRIMARY KEY (tenant, seq)
) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS event_delivery ON event (nid, ch);
