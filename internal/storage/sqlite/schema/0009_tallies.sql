-- What was accepted, was caught as a repeat or ended in each minute, added up by the
-- process, so that nobody has to count the facts. minute is minutes since 1970 (UTC), and
-- span how many of them a row is about: each count is there by the minute and by the
-- quarter of an hour, so that to look at a day is to read some hundred rows. Repeats have
-- neither channel nor state.
CREATE TABLE tally (
  tenant  TEXT NOT NULL,
  span    INTEGER NOT NULL,
  minute  INTEGER NOT NULL,
  type    TEXT NOT NULL,
  channel TEXT NOT NULL,
  state   TEXT NOT NULL,
  reason  TEXT NOT NULL,
  count   INTEGER NOT NULL,
  PRIMARY KEY (tenant, span, minute, type, channel, state, reason)
) WITHOUT ROWID;

-- The number of what each process added last: by it, the same said again is known.
CREATE TABLE tally_added (
  owner  TEXT PRIMARY KEY,
  number INTEGER NOT NULL,
  at     INTEGER NOT NULL
) WITHOUT ROWID;
