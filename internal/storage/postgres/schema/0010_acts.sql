-- Whoever comes behind a lock that is waited for waits with it. While a backup or a
-- long report reads these tables this gives up, and is to be run again after it.
SET LOCAL lock_timeout = '5s';

-- What people do about deliveries: who cancelled one, said what became of it, or
-- had it sent again, and why. Such evidence has neither fence nor owner, so that
-- there is one of each kind about a delivery: who says it twice says it once.
ALTER TABLE evidence
  ADD COLUMN person text NOT NULL DEFAULT '',
  ADD COLUMN why    text NOT NULL DEFAULT '';

-- The ordinal of the delivery that was sent again as this one, which has the next
-- ordinal of its notification. notification.deliveries does not count it.
ALTER TABLE delivery ADD COLUMN redrive_of int;
