-- The opt-outs and opt-ins that providers have reported, such as STOP and START replies. A report
-- that is already here is ignored, so that a provider's retry cannot undo a later choice.
CREATE TABLE IF NOT EXISTS choice (digest TEXT PRIMARY KEY) WITHOUT ROWID;

CREATE INDEX IF NOT EXISTS suppression_ended ON suppression (tenant, id) WHERE ended_at <> 0;
CREATE INDEX IF NOT EXISTS suppression_ended_subject ON suppression (subject) WHERE ended_at <> 0;
