-- Receipts of providers about deliveries that are not here: kept for some days
-- in case they turn up. Receipts about those that are here are in evidence,
-- where owner is the provider's id of the message, and fence is 0.
CREATE TABLE receipt (
  nid     BLOB NOT NULL,
  ch      INTEGER NOT NULL,
  kind    TEXT NOT NULL,
  message TEXT NOT NULL,
  body    TEXT NOT NULL,
  at      INTEGER NOT NULL,
  PRIMARY KEY (nid, ch, kind, message)
) WITHOUT ROWID;
