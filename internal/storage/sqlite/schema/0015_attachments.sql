-- A notification's files: a JSON list of names, types and sizes, and the concatenated
-- contents. They are not in notification, because counting a replay rewrites that row.
CREATE TABLE IF NOT EXISTS attachment (
  nid  BLOB PRIMARY KEY,
  list BLOB NOT NULL,
  data BLOB NOT NULL
);
