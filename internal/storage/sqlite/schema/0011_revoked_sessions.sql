-- Dashboard sessions that were ended by signing out. digest is the SHA-256 of the
-- session cookie. A row is needed only until the cookie has expired.
CREATE TABLE IF NOT EXISTS revoked_session (
  digest     BLOB PRIMARY KEY,
  keep_until INTEGER NOT NULL
) WITHOUT ROWID;
