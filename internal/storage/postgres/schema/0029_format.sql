-- Moves facts that were encoded in other fields into columns of their own. Nodes of earlier releases cannot run on the result.

-- Step: renaming tables and columns
SET LOCAL row_security = off; -- fail, rather than convert only the visible rows
ALTER TABLE q RENAME TO queue;
ALTER INDEX q_pkey RENAME TO queue_pkey;
ALTER TABLE attempt_end RENAME ch TO ordinal;
ALTER TABLE delivery RENAME ch TO ordinal;
ALTER TABLE event RENAME ch TO ordinal;
ALTER TABLE event_inbox RENAME ch TO ordinal;
ALTER TABLE evidence RENAME ch TO ordinal;
ALTER TABLE later RENAME ch TO ordinal;
ALTER TABLE outcome RENAME ch TO ordinal;
ALTER TABLE queue RENAME ch TO ordinal;
ALTER TABLE receipt RENAME ch TO ordinal;
ALTER TABLE unsubscription RENAME ch TO ordinal;
ALTER TABLE later RENAME ord TO send_order;
ALTER TABLE outcome RENAME ord TO send_order;
ALTER TABLE pause RENAME ord TO send_order;
ALTER TABLE policy RENAME ord TO send_order;
ALTER TABLE queue RENAME ord TO send_order;
ALTER TABLE policy RENAME CONSTRAINT policy_type_ord_version_key TO policy_type_send_order_version_key;
ALTER TABLE notification ADD label text;
ALTER TABLE delivery ADD dictionary bigint;
ALTER TABLE entity ADD replaced bytea NOT NULL DEFAULT '';

-- Editing the stored definitions keeps each function's settings. The last two exist only with the event feed.
DO $$
DECLARE
  definition text;
BEGIN
  EXECUTE replace(pg_get_functiondef('day_in_use(date)'::regprocedure), ' FROM q ', ' FROM queue q ');
  EXECUTE replace(replace(pg_get_functiondef('erase_notifications(uuid[], timestamptz, boolean)'::regprocedure),
    $s$SET recipient = ''$s$, $s$SET recipient = '', label = ''$s$), 'SET content = NULL', 'SET content = NULL, dictionary = NULL');
  FOR definition IN
    SELECT pg_get_functiondef(oid) FROM pg_proc WHERE oid IN (to_regprocedure('capture_evidence()'), to_regprocedure('capture_outcome()'))
  LOOP
    EXECUTE replace(definition, 'nid, ch, ', 'nid, ordinal, ');
  END LOOP;
END $$;

-- Step: removing feature levels
ALTER TABLE queue DROP CONSTRAINT IF EXISTS upgrade_this_node;
ALTER TABLE later DROP CONSTRAINT IF EXISTS upgrade_this_node;
UPDATE queue SET ended = '' WHERE ended NOT IN ('', 'returned', 'lapsed');
UPDATE later SET ended = '' WHERE ended NOT IN ('', 'returned', 'lapsed');

-- Versions now count the migrations. Earlier releases take this schema for one that is too new.
DELETE FROM schema_version WHERE name NOT LIKE 'schema/%';
UPDATE schema_version SET version = -substring(name FROM '[0-9]+')::int;
UPDATE schema_version SET version = -version;
ALTER TABLE schema_version ADD oldest_node integer NOT NULL DEFAULT 0;

-- Step: converting the causes of outcomes
ALTER TABLE outcome ADD cause text NOT NULL DEFAULT '';
UPDATE outcome SET cause = attempt_reason, attempt_reason = ''
  WHERE state <> 'sent' AND reason IN ('suppression', 'capped') AND NOT called AND attempt_reason <> '';
UPDATE outcome SET cause = 'stop', provider_status = left(provider_status, -length(' (STOP)'))
  WHERE state <> 'sent' AND provider_status LIKE '% (STOP)';
UPDATE attempt_end SET reason = CASE WHEN provider_status LIKE 'live check: %' THEN 'live_check' ELSE 'retry_counter' END
  WHERE reason = 'gate' AND (provider_status LIKE 'live check: %' OR provider_status LIKE 'retry counter is full: %');

-- Step: converting receipts and redrives
ALTER TABLE evidence ADD cause text NOT NULL DEFAULT '', ADD expires_at timestamptz;
UPDATE evidence SET cause = 'stop', provider_status = left(provider_status, -length(' (STOP)'))
  WHERE reason <> '' AND provider_status LIKE '% (STOP)';
UPDATE evidence SET expires_at = nullif(provider_id, '0001-01-01T00:00:00Z')::timestamptz, provider_id = ''
  WHERE kind = 'redrive' AND provider_id <> '';

-- Step: converting scheduled erasures
ALTER TABLE retention_deferred DROP CONSTRAINT retention_deferred_pkey, ADD job text NOT NULL DEFAULT 'content';
UPDATE retention_deferred SET job = 'secrets', since = since - 200 * 365 * interval '24 hours'
  WHERE since >= 'epoch'::timestamptz + 200 * 365 * interval '24 hours';
ALTER TABLE retention_deferred ADD PRIMARY KEY (job, since, nid);

-- Step: restoring the positions of routes
-- The active hop is that of the last delivery before the first hop that still waits.
INSERT INTO route (nid, hop, due, priority)
  WITH hops AS (SELECT id, substring(body FROM '"hop":([0-9]{1,5})')::int AS hop FROM terms),
    waiting AS (SELECT w.nid, min(h.hop) AS hop, min(w.lane) AS lane FROM later w JOIN hops h ON h.id = w.terms
      WHERE w.reason = 'next_channel' AND NOT EXISTS (SELECT FROM route r WHERE r.nid = w.nid) GROUP BY w.nid)
  SELECT w.nid, coalesce((SELECT h.hop FROM delivery d JOIN hops h ON h.id = d.terms WHERE d.nid = w.nid AND h.hop < w.hop ORDER BY d.ordinal DESC LIMIT 1), 1),
    now(), split_part(l.priority, '/', 1)
  FROM waiting w JOIN lane l ON l.id = w.lane;

-- Step: converting opt-outs and suppressions
CREATE TABLE consent (
  subject   text COLLATE "C" NOT NULL,
  address   text NOT NULL,
  channel   text NOT NULL,
  kind      text NOT NULL,
  account   text NOT NULL,
  sender    text NOT NULL,
  list      text NOT NULL,
  topic     text NOT NULL,
  tenant    text NOT NULL,
  status    text NOT NULL,
  chosen_at timestamptz NOT NULL,
  stored_at timestamptz NOT NULL,
  PRIMARY KEY (subject, channel, kind, account, sender, list, topic, tenant)
);
ALTER TABLE suppression
  ADD nid uuid,
  ADD ordinal integer NOT NULL DEFAULT 0,
  ADD account text NOT NULL DEFAULT '',
  ADD sender text NOT NULL DEFAULT '',
  ADD list text NOT NULL DEFAULT '',
  ADD topic text NOT NULL DEFAULT '',
  ADD refusal boolean NOT NULL DEFAULT false,
  ADD spares_codes boolean NOT NULL DEFAULT false;
-- Without a default, a forgotten node fails to store a STOP, instead of acknowledging it in a form that no node reads.
ALTER TABLE suppression ALTER account DROP DEFAULT;
DROP INDEX suppression_in_force;
-- convert.Suppressions runs here.

-- Step: indexing suppressions
DELETE FROM suppression WHERE tenant = '' AND placed_by = '(choice)';
-- Two former keys of one address now are the same. The suppression that blocks more stays active.
UPDATE suppression SET ended_at = now(), ended_by = 'notifier', ended_why = 'another spelling of the address has the same suppression'
  WHERE id IN (SELECT id FROM (
    SELECT id, row_number() OVER (PARTITION BY subject, channel, type, cause ORDER BY placed_by = 'provider', refusal, spares_codes, since DESC, id) AS place
    FROM suppression WHERE ended_at IS NULL) ranked WHERE place > 1);
CREATE UNIQUE INDEX suppression_in_force ON suppression (subject, channel, type, cause) WHERE ended_at IS NULL;

-- Step: converting statistics
ALTER TABLE tally RENAME TO old_tally;
ALTER TABLE old_tally DROP CONSTRAINT tally_pkey;
CREATE TABLE tally (
  tenant   text COLLATE "C" NOT NULL,
  series   text COLLATE "C" NOT NULL,
  span     smallint NOT NULL,
  minute   integer NOT NULL,
  type     text COLLATE "C" NOT NULL,
  channel  text COLLATE "C" NOT NULL,
  metric   text COLLATE "C" NOT NULL,
  state    text COLLATE "C" NOT NULL,
  reason   text COLLATE "C" NOT NULL,
  above_ms integer NOT NULL,
  count    bigint NOT NULL
);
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
    FROM old_tally WHERE span > 1 OR minute > (SELECT (extract(epoch FROM now()) / 60)::int) - 2 * 24 * 60) t;
ALTER TABLE tally ADD PRIMARY KEY (tenant, series, span, minute, type, channel, metric, state, reason, above_ms);
DROP TABLE old_tally;

-- Step: recording the names of types and senders
CREATE TABLE type_name (
  name       text PRIMARY KEY,
  configured boolean NOT NULL,
  estimated  boolean NOT NULL DEFAULT false
);
CREATE TABLE type_rename (
  type     text NOT NULL,
  former   text NOT NULL,
  declared boolean NOT NULL,
  PRIMARY KEY (type, former)
);
CREATE TABLE account_sender (
  channel text NOT NULL,
  account text NOT NULL,
  sender  text NOT NULL,
  PRIMARY KEY (channel, account, sender)
);
-- A type counts as configured if it was used in the last five weeks, so that a rename in the same deploy is noticed.
INSERT INTO type_name (name, configured, estimated)
  SELECT type, max(minute) > extract(epoch FROM now()) / 60 - 35 * 24 * 60, true FROM tally WHERE metric = 'deliveries' AND type <> '' GROUP BY type;
INSERT INTO account_sender (channel, account, sender)
  SELECT channel, account, sender FROM consent WHERE sender <> '' UNION SELECT channel, account, sender FROM suppression WHERE sender <> '';

-- Step: preparing archives and the list of API keys
CREATE INDEX outcome_late ON ONLY outcome (finished_at, nid)
  WHERE uuid_send(nid) < substr(int8send((date_part('epoch', finished_at - '1970-01-01 01:00+00'::timestamptz) * 1000)::bigint), 3);
CREATE INDEX evidence_late ON ONLY evidence (at, nid)
  WHERE uuid_send(nid) < substr(int8send((date_part('epoch', at - '1970-01-01 01:00+00'::timestamptz) * 1000)::bigint), 3);
CREATE TABLE key_use (
  digest  text PRIMARY KEY,
  used_at timestamptz NOT NULL
);

-- Step: indexing the waiting deliveries
DROP INDEX later_due;
CREATE INDEX later_due ON later (lane, due, uuid_send(nid));

-- Step: adding compression dictionaries
CREATE TABLE dictionary (
  hash    bigint PRIMARY KEY,
  content bytea NOT NULL
);
CREATE INDEX delivery_dictionary ON delivery (dictionary) WHERE dictionary IS NOT NULL;

-- Step: preparing the journal
CREATE TABLE journal_state (
  one      boolean PRIMARY KEY DEFAULT true CHECK (one),
  name     text NOT NULL DEFAULT '',
  position bigint NOT NULL DEFAULT 0,
  skips    text NOT NULL DEFAULT '[]',
  repair   text NOT NULL DEFAULT '{}'
);
INSERT INTO journal_state DEFAULT VALUES;
CREATE TABLE unjournaled (
  id   bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  at   timestamptz NOT NULL,
  body text NOT NULL
);
CREATE TABLE lost_record (
  key        bigint NOT NULL,
  body       bytea NOT NULL,
  keep_until timestamptz NOT NULL,
  PRIMARY KEY (key, body)
);
CREATE INDEX lost_record_keep ON lost_record (keep_until);
ALTER TABLE pause ADD report text NOT NULL DEFAULT '', ADD gap_start timestamptz;

-- Step: granting privileges on the new tables
-- Nodes must work before deploy/roles.sql runs again, so the roles that have access to suppressions get what it would grant.
DO $$
DECLARE
  name   text;
  writes boolean;
BEGIN
  FOR name, writes IN
    SELECT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, bool_or(privilege_type = 'INSERT')
    FROM pg_class, aclexplode(relacl)
    WHERE oid = 'suppression'::regclass AND grantee <> relowner AND privilege_type IN ('SELECT', 'INSERT') GROUP BY grantee
  LOOP
    EXECUTE 'GRANT SELECT ON account_sender, consent, tally, type_name, type_rename TO ' || name;
    EXECUTE 'GRANT SELECT ON journal_state, key_use, lost_record, unjournaled TO ' || name;
    EXECUTE 'GRANT SELECT (hash) ON dictionary TO ' || name;
    CONTINUE WHEN NOT writes;
    EXECUTE 'GRANT INSERT, UPDATE (used_at) ON key_use TO ' || name;
    EXECUTE 'GRANT UPDATE (name, position, skips, repair) ON journal_state TO ' || name;
    EXECUTE 'GRANT INSERT, UPDATE (at), DELETE ON unjournaled TO ' || name;
    EXECUTE 'GRANT INSERT, DELETE ON lost_record TO ' || name;
    EXECUTE 'GRANT UPDATE (report, gap_start) ON pause TO ' || name;
    EXECUTE 'GRANT INSERT ON account_sender TO ' || name;
    EXECUTE 'GRANT INSERT, UPDATE (status, chosen_at, stored_at) ON consent TO ' || name;
    EXECUTE 'GRANT SELECT, INSERT, DELETE ON dictionary TO ' || name;
    EXECUTE 'GRANT UPDATE (replaced) ON entity TO ' || name;
    EXECUTE 'GRANT UPDATE (nid, ordinal, account, sender, list, topic, refusal, spares_codes) ON suppression TO ' || name;
    EXECUTE 'GRANT INSERT, UPDATE (count), DELETE ON tally TO ' || name;
    EXECUTE 'GRANT INSERT, UPDATE (configured, estimated) ON type_name TO ' || name;
    EXECUTE 'GRANT INSERT, DELETE ON type_rename TO ' || name;
  END LOOP;
END $$;
