-- A pause with the cause 'cap' approves its type's deliveries when it is resumed, unless it was declined.
ALTER TABLE pause ADD COLUMN first_expiry INTEGER NOT NULL DEFAULT 0;
ALTER TABLE pause ADD COLUMN declined INTEGER NOT NULL DEFAULT 0;
CREATE INDEX pause_approved ON pause (tenant, type, resumed_at) WHERE cause = 'cap' AND NOT declined;
