-- What links that we hand out are sealed with: made once, by whoever opens the
-- ledger first, and kept in every backup, so that old links go on working.
CREATE TABLE link_secret (
  one    INTEGER PRIMARY KEY CHECK (one = 1),
  secret BLOB NOT NULL
);
