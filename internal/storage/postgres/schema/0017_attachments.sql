-- A notification's files: a JSON list of names, types and sizes, and the concatenated
-- contents. Postgres keeps large values out of line, so counting a replay does not copy them.
ALTER TABLE notification
  ADD COLUMN IF NOT EXISTS attachments     bytea,
  ADD COLUMN IF NOT EXISTS attachment_data bytea;
