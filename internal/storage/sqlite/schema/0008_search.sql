-- What searches for notifications go by. Nearly all that ends is sent, and costs
-- nothing here: the indexes have the rest.
CREATE INDEX outcome_state  ON outcome (state, nid, d)  WHERE state <> 'sent';
CREATE INDEX outcome_reason ON outcome (reason, nid, d) WHERE state <> 'sent';
-- What a receipt has made of a delivery stands in no outcome.
CREATE INDEX evidence_kind   ON evidence (kind, nid);
CREATE INDEX evidence_reason ON evidence (reason, nid) WHERE reason <> '';

-- Which notifications are for a recipient or an address, written some thousand
-- notifications at a time. An index of recipients or of addresses would have a page
-- written for each acceptance, since neither come in any order. A page here has the
-- names whose digests begin alike, of the notifications from one millisecond on and
-- before another.
CREATE TABLE directory (
  page    INTEGER NOT NULL,
  since   INTEGER NOT NULL,
  until   INTEGER NOT NULL,
  entries BLOB NOT NULL,
  PRIMARY KEY (page, since)
) WITHOUT ROWID;
