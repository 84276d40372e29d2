-- What is counted and looked for now and then must not read all of the queue.

-- For counting what is due by now: with the column that the count asks for, the
-- index is enough.
DROP INDEX queue_timed;
CREATE INDEX queue_timed  ON queue (due, lane, reason, timed) WHERE timed;
-- For what a pause that has ended may have held.
CREATE INDEX queue_paused ON queue (nid, ch) WHERE timed AND reason = 'paused';
