-- Deliveries whose result may have changed. The triggers that fill this table are installed
-- by "notifier migrate -events".
CREATE TABLE IF NOT EXISTS event_inbox (
  id  bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  nid uuid NOT NULL,
  ch  int NOT NULL,
  at  timestamptz NOT NULL
) WITH (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 20000, autovacuum_vacuum_cost_delay = 0, vacuum_truncate = off);

-- A tenant's events in (trimmed, head] are retained. Those up to pushed were acknowledged by
-- the webhook receiver, and those in (pushed, push_end] make up the current webhook.
CREATE TABLE IF NOT EXISTS event_feed (
  tenant       text PRIMARY KEY,
  active_until timestamptz NOT NULL,
  head         bigint NOT NULL DEFAULT 0,
  trimmed      bigint NOT NULL DEFAULT 0,
  trimmed_tag  bigint NOT NULL DEFAULT 0,
  pushed       bigint NOT NULL DEFAULT 0,
  push_end     bigint NOT NULL DEFAULT 0,
  lease_token  bigint,
  lease_until  timestamptz NOT NULL DEFAULT '-infinity',
  failures     int NOT NULL DEFAULT 0,
  last_error   text NOT NULL DEFAULT ''
) WITH (fillfactor = 50);

-- Events hold no personal data. The key, recipient and address are joined on read.
CREATE TABLE IF NOT EXISTS event (
  seq          bigint NOT NULL,
  tag          bigint NOT NULL,
  at           timestamptz NOT NULL,
  published_at timestamptz NOT NULL,
  nid          uuid NOT NULL,
  ch           int NOT NULL,
  complaint    boolean NOT NULL,
  tenant       text NOT NULL,
  type         text NOT NULL,
  channel      text NOT NULL,
  account      text NOT NULL,
  state        text NOT NULL,
  reason       text NOT NULL,
  PRIMARY KEY (tenant, seq)
) WITH (autovacuum_vacuum_scale_factor = 0.02);
CREATE INDEX IF NOT EXISTS event_delivery ON event (nid, ch);
