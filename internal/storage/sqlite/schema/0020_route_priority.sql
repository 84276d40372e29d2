-- The sweep evaluates due routes by priority. A bulk route whose hop only waits in its
-- account's queue is not polled: queued_for names the account, and the sweep reads these routes
-- when that account fails.
ALTER TABLE route RENAME TO old_route;
CREATE TABLE route (
  nid        BLOB PRIMARY KEY,
  hop        INTEGER NOT NULL,
  deadline   INTEGER NOT NULL,
  due        INTEGER NOT NULL,
  priority   TEXT NOT NULL DEFAULT 'normal',
  queued_for TEXT
) WITHOUT ROWID;
INSERT INTO route (nid, hop, deadline, due) SELECT nid, hop, deadline, due FROM old_route;
DROP TABLE old_route;
CREATE INDEX route_priority ON route (priority, due);
CREATE INDEX route_queued ON route (queued_for) WHERE queued_for IS NOT NULL;
