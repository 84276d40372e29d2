-- Moves facts that were encoded in other fields into columns of their own.

-- Step: renaming columns
ALTER TABLE attempt RENAME ch TO ordinal;
ALTER TABLE event RENAME ch TO ordinal;
ALTER TABLE event_inbox RENAME ch TO ordinal;
ALTER TABLE evidence RENAME ch TO ordinal;
ALTER TABLE outcome RENAME ch TO ordinal;
ALTER TABLE queue RENAME ch TO ordinal;
ALTER TABLE receipt RENAME ch TO ordinal;
ALTER TABLE unsubscription RENAME ch TO ordinal;
ALTER TABLE notification RENAME ord TO send_order;
ALTER TABLE outcome RENAME ord TO send_order;
ALTER TABLE pause RENAME ord TO send_order;
ALTER TABLE queue RENAME ord TO send_order;
ALTER TABLE notification ADD label TEXT;
ALTER TABLE entity ADD replaced BLOB NOT NULL DEFAULT x'';

-- Step: converting the causes of outcomes
ALTER TABLE outcome ADD cause TEXT NOT NULL DEFAULT '';
UPDATE outcome INDEXED BY outcome_reason SET cause = attempt_reason, attempt_reason = ''
  WHERE state <> 'sent' AND reason IN ('suppression', 'capped') AND NOT called AND attempt_reason <> '';
UPDATE outcome INDEXED BY outcome_state SET cause = 'stop', provider_status = substr(provider_status, 1, length(provider_status) - length(' (STOP)'))
  WHERE state <> 'sent' AND provider_status GLOB '* (STOP)';
UPDATE attempt SET reason = CASE WHEN provider_status LIKE 'live check: %' THEN 'live_check' ELSE 'retry_counter' END
  WHERE reason = 'gate' AND (provider_status LIKE 'live check: %' OR provider_status LIKE 'retry counter is full: %');

-- Step: converting receipts and redrives
ALTER TABLE evidence ADD cause TEXT NOT NULL DEFAULT '';
ALTER TABLE evidence ADD expires_at INTEGER NOT NULL DEFAULT 0;
UPDATE evidence INDEXED BY evidence_reason SET cause = 'stop', provider_status = substr(provider_status, 1, length(provider_status) - length(' (STOP)'))
  WHERE reason <> '' AND provider_status GLOB '* (STOP)';
-- The expiry has the form 2027-01-02T03:04:05.678Z, with up to nine decimals.
UPDATE evidence SET provider_id = '',
    expires_at = max(0, unixepoch(substr(provider_id, 1, 19)) * 1000000 + CAST(substr(rtrim(substr(provider_id, 21), 'Z') || '000000', 1, 6) AS INTEGER))
  WHERE kind = 'redrive' AND provider_id <> '';

-- Step: restoring the positions of routes
-- The active hop is that of the last delivery before the first hop that still waits.
INSERT INTO route (nid, hop, deadline, due, priority)
  WITH hops AS (SELECT id, iif(json_valid(json), json ->> '$.hop', NULL) AS hop FROM terms),
    waiting AS (SELECT q.nid, min(h.hop) AS hop, min(q.lane) AS lane FROM queue q CROSS JOIN delivery d ON d.d = q.d CROSS JOIN hops h ON h.id = d.terms
      WHERE q.reason = 'next_channel' AND NOT EXISTS (SELECT 1 FROM route r WHERE r.nid = q.nid) GROUP BY q.nid)
  SELECT w.nid, coalesce((SELECT h.hop FROM (SELECT ordinal, d FROM outcome WHERE nid = w.nid UNION ALL SELECT ordinal, d FROM queue WHERE nid = w.nid) x
      CROSS JOIN delivery d ON d.d = x.d CROSS JOIN hops h ON h.id = d.terms WHERE h.hop < w.hop ORDER BY x.ordinal DESC LIMIT 1), 1),
    0, unixepoch() * 1000000, substr(l.priority, 1, instr(l.priority || '/', '/') - 1)
  FROM waiting w JOIN lane l ON l.id = w.lane;

-- Step: converting opt-outs and suppressions
CREATE TABLE consent (
  subject   TEXT NOT NULL,
  address   TEXT NOT NULL,
  channel   TEXT NOT NULL,
  kind      TEXT NOT NULL,
  account   TEXT NOT NULL,
  sender    TEXT NOT NULL,
  list      TEXT NOT NULL,
  topic     TEXT NOT NULL,
  tenant    TEXT NOT NULL,
  status    TEXT NOT NULL,
  chosen_at INTEGER NOT NULL,
  stored_at INTEGER NOT NULL,
  PRIMARY KEY (subject, channel, kind, account, sender, list, topic, tenant)
) WITHOUT ROWID;
ALTER TABLE suppression ADD nid BLOB;
ALTER TABLE suppression ADD ordinal INTEGER NOT NULL DEFAULT 0;
ALTER TABLE suppression ADD account TEXT NOT NULL DEFAULT '';
ALTER TABLE suppression ADD sender TEXT NOT NULL DEFAULT '';
ALTER TABLE suppression ADD list TEXT NOT NULL DEFAULT '';
ALTER TABLE suppression ADD topic TEXT NOT NULL DEFAULT '';
ALTER TABLE suppression ADD refusal INTEGER NOT NULL DEFAULT 0;
ALTER TABLE suppression ADD spares_codes INTEGER NOT NULL DEFAULT 0;
DROP INDEX suppression_in_force;
-- convert.Suppressions runs here.

-- Step: indexing suppressions
DELETE FROM suppression WHERE tenant = '' AND placed_by = '(choice)';
-- Two former keys of one address now are the same. The suppression that blocks more stays active.
UPDATE suppression SET ended_at = unixepoch() * 1000000, ended_by = 'notifier', ended_why = 'another spelling of the address has the same suppression'
  WHERE id IN (SELECT id FROM (
    SELECT id, row_number() OVER (PARTITION BY subject, channel, type, cause ORDER BY placed_by = 'provider', refusal, spares_codes, since DESC, id) AS place
    FROM suppression WHERE ended_at = 0) ranked WHERE place > 1);
CREATE UNIQUE INDEX suppression_in_force ON suppression (subject, channel, type, cause) WHERE ended_at = 0;

-- Step: converting statistics
ALTER TABLE tally RENAME TO old_tally;
CREATE TABLE tally (
  tenant   TEXT NOT NULL,
  series   TEXT NOT NULL,
  span     INTEGER NOT NULL,
  minute   INTEGER NOT NULL,
  type     TEXT NOT NULL,
  channel  TEXT NOT NULL,
  metric   TEXT NOT NULL,
  state    TEXT NOT NULL,
  reason   TEXT NOT NULL,
  above_ms INTEGER NOT NULL,
  count    INTEGER NOT NULL,
  PRIMARY KEY (tenant, series, span, minute, type, channel, metric, state, reason, above_ms)
) WITHOUT ROWID;
-- No reader uses counts by the minute for longer than 26 hours. The quarter-hours contain the same counts, and all are kept.
INSERT INTO tally (tenant, series, span, minute, type, channel, metric, state, reason, above_ms, count)
  SELECT replace(replace(tenant, ' (outcomes)', ''), ' (supplementary)', ''),
    CASE WHEN tenant LIKE '% (outcomes)' THEN 'outcomes' ELSE 'activity' END, span, minute, type, channel,
    CASE WHEN NOT is_state THEN coalesce(nullif(state, ''), 'replays') WHEN tenant LIKE '% (supplementary)' THEN 'corrections' ELSE 'deliveries' END,
    CASE WHEN is_state THEN state ELSE '' END,
    CASE WHEN state = 'time_to_send' THEN '' ELSE reason END,
    CASE WHEN state <> 'time_to_send' THEN 0 ELSE CASE reason
      WHEN '10ms' THEN 0 WHEN '25ms' THEN 10 WHEN '50ms' THEN 25 WHEN '100ms' THEN 50 WHEN '250ms' THEN 100 WHEN '1s' THEN 250
      WHEN '5s' THEN 1000 WHEN '30s' THEN 5000 WHEN '5m' THEN 30000 WHEN '1h' THEN 300000 ELSE 3600000 END END,
    count
  FROM (SELECT *, state IN ('pending', 'sending', 'sent', 'delivered', 'rejected', 'unknown', 'suppressed', 'expired', 'dead', 'cancelled') AS is_state
    FROM old_tally WHERE span > 1 OR minute > (SELECT unixepoch() / 60) - 2 * 24 * 60) t;
PRAGMA secure_delete = FAST; -- counts are not personal, and overwriting them would need as much room in the log
DROP TABLE old_tally;
PRAGMA secure_delete = ON;

-- Step: preparing archives and the list of API keys
CREATE INDEX outcome_late ON outcome (finished_at, nid) WHERE hex(nid) < printf('%012X', finished_at / 1000 - 3600000);
CREATE INDEX evidence_late ON evidence (at, nid) WHERE hex(nid) < printf('%012X', at / 1000 - 3600000);
CREATE TABLE key_use (
  digest  TEXT PRIMARY KEY,
  used_at INTEGER NOT NULL
) WITHOUT ROWID;

-- Step: recording the names of types and senders
CREATE TABLE type_name (
  name       TEXT PRIMARY KEY,
  configured INTEGER NOT NULL,
  estimated  INTEGER NOT NULL DEFAULT 0
) WITHOUT ROWID;
CREATE TABLE type_rename (
  type     TEXT NOT NULL,
  former   TEXT NOT NULL,
  declared INTEGER NOT NULL,
  PRIMARY KEY (type, former)
) WITHOUT ROWID;
CREATE TABLE account_sender (
  channel TEXT NOT NULL,
  account TEXT NOT NULL,
  sender  TEXT NOT NULL,
  PRIMARY KEY (channel, account, sender)
) WITHOUT ROWID;
-- A type counts as configured if it was used in the last five weeks, so that a rename in the same deploy is noticed.
INSERT INTO type_name (name, configured, estimated)
  SELECT type, max(minute) > unixepoch() / 60 - 35 * 24 * 60, true FROM tally WHERE metric = 'deliveries' AND type <> '' GROUP BY type;
INSERT INTO account_sender (channel, account, sender)
  SELECT channel, account, sender FROM consent WHERE sender <> '' UNION SELECT channel, account, sender FROM suppression WHERE sender <> '';

-- Step: adding compression dictionaries
CREATE TABLE dictionary (
  hash    INTEGER PRIMARY KEY,
  content BLOB NOT NULL
);
ALTER TABLE delivery ADD dictionary INTEGER;
CREATE INDEX delivery_dictionary ON delivery (dictionary) WHERE dictionary IS NOT NULL;

-- Step: preparing the journal
CREATE TABLE journal_state (
  one      INTEGER PRIMARY KEY CHECK (one = 1),
  position INTEGER NOT NULL DEFAULT 0,
  skips    TEXT NOT NULL DEFAULT '[]',
  repair   TEXT NOT NULL DEFAULT '{}'
);
INSERT INTO journal_state (one) VALUES (1);
CREATE TABLE unjournaled (
  id   INTEGER PRIMARY KEY,
  at   INTEGER NOT NULL,
  body TEXT NOT NULL
);
CREATE TABLE lost_record (
  key        INTEGER NOT NULL,
  body       BLOB NOT NULL,
  keep_until INTEGER NOT NULL
);
CREATE INDEX lost_record_key ON lost_record (key);
CREATE INDEX lost_record_keep ON lost_record (keep_until);
ALTER TABLE pause ADD report TEXT NOT NULL DEFAULT '';
ALTER TABLE pause ADD gap_start INTEGER NOT NULL DEFAULT 0;
