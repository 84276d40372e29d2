-- Unsubscribes for the event feed, stored in the same commit as their suppression. The key
-- makes a repeated click a no-op. seq is the sequence number of the event that reported the
-- unsubscribe, or NULL until then. Like suppressions, the rows outlive their deliveries.
CREATE TABLE IF NOT EXISTS unsubscription (
  nid         BLOB NOT NULL,
  ch          INTEGER NOT NULL,
  suppression TEXT NOT NULL,
  tenant      TEXT NOT NULL,
  type        TEXT NOT NULL,
  at          INTEGER NOT NULL,
  seq         INTEGER,
  PRIMARY KEY (nid, ch, suppression)
) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS unsubscription_unpublished ON unsubscription (at) WHERE seq IS NULL;
