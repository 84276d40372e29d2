-- What searches for notifications go by.

-- Indexes on every day's tables. Here they are made for the days to come, which
-- takes a moment; "notifier migrate" then adds them to the days that there are,
-- without keeping anybody who writes there waiting. Each has the id behind what is
-- looked for, so that a page is read in order and ends when it is full.
--
-- Nearly all that ends is sent, and costs nothing here: the indexes have the rest.
CREATE INDEX outcome_state  ON ONLY outcome (state, nid)  WHERE state <> 'sent';
CREATE INDEX outcome_reason ON ONLY outcome (reason, nid) WHERE state <> 'sent';
-- What a receipt has made of a delivery stands in no outcome.
CREATE INDEX evidence_kind   ON ONLY evidence (kind, nid);
CREATE INDEX evidence_reason ON ONLY evidence (reason, nid) WHERE reason <> '';

-- Which notifications are for a recipient or an address, written some thousand
-- notifications at a time by whoever sweeps. An index of recipients adds 17 % to
-- the processor time of an acceptance and one of addresses 25 %, since neither
-- come in any order; this adds next to nothing. A page has the names whose digests
-- begin alike, of the notifications from one millisecond on and before another.
CREATE TABLE directory (
  page    smallint NOT NULL,
  since   bigint NOT NULL,
  until   bigint NOT NULL,
  entries bytea NOT NULL,
  PRIMARY KEY (page, since)
);
