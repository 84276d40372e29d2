-- What was accepted, was caught as a repeat or ended in each minute, added up by the
-- nodes, so that nobody has to count the facts. minute is minutes since 1970 (UTC), and
-- span how many of them a row is about: each count is there by the minute and by the
-- quarter of an hour, so that to look at a day is to read some hundred rows. Repeats have
-- neither channel nor state.
CREATE TABLE tally (
  tenant  text COLLATE "C" NOT NULL,
  span    smallint NOT NULL,
  minute  int NOT NULL,
  type    text COLLATE "C" NOT NULL,
  channel text COLLATE "C" NOT NULL,
  state   text COLLATE "C" NOT NULL,
  reason  text COLLATE "C" NOT NULL,
  count   bigint NOT NULL,
  PRIMARY KEY (tenant, span, minute, type, channel, state, reason)
);

-- The number of what each node added last: by it, the same said again is known.
CREATE TABLE tally_added (
  owner  text PRIMARY KEY,
  number bigint NOT NULL,
  at     timestamptz NOT NULL
);
