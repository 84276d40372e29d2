-- The region that the ledger belongs to, recorded by the first node that has one.
CREATE TABLE IF NOT EXISTS region (
  one  INTEGER PRIMARY KEY CHECK (one = 1),
  name TEXT NOT NULL
);
