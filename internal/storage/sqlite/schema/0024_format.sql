-- The notifications that most recently lost against another version of the entity.
ALTER TABLE entity ADD COLUMN replaced BLOB NOT NULL DEFAULT x'';
