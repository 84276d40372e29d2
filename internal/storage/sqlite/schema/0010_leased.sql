-- What is leased or under a permit: some hundred rows, which the sweep looks through.
-- They are told by what neither a permit nor a renewal changes, so that the index is
-- written when a lease begins and when it ends, and not in between.
DROP INDEX queue_open;
CREATE INDEX queue_open ON queue (nid, ch) WHERE fence > 0 AND ended = '';
