-- The region that the ledger belongs to, recorded by the first node that has one.
-- It is separate from meta so that nodes can set it but not change it.
CREATE TABLE IF NOT EXISTS region (
  one  boolean PRIMARY KEY CHECK (one),
  name text NOT NULL
);
