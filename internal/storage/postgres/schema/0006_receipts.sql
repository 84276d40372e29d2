-- Receipts of providers about deliveries that are not here: kept for some days
-- in case they turn up. Receipts about those that are here are in evidence,
-- where owner is the provider's id of the message, and fence is 0.
CREATE TABLE receipt (
  nid     uuid NOT NULL,
  ch      int NOT NULL,
  kind    text NOT NULL,
  message text NOT NULL,
  body    text NOT NULL,
  at      timestamptz NOT NULL,
  PRIMARY KEY (nid, ch, kind, message)
);
