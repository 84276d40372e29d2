-- What links that we hand out are sealed with: 244 random bits, made once and
-- kept in every backup, so that old links go on working, on every node. It has a
-- table of its own because whoever may read it can write such links.
CREATE TABLE link_secret (
  one    boolean PRIMARY KEY DEFAULT true CHECK (one),
  secret bytea NOT NULL DEFAULT uuid_send(gen_random_uuid()) || uuid_send(gen_random_uuid())
);
INSERT INTO link_secret DEFAULT VALUES;
