-- A pause with the cause 'cap' approves its type's deliveries when it is resumed, unless it was declined.
ALTER TABLE pause ADD COLUMN IF NOT EXISTS first_expiry timestamptz, ADD COLUMN IF NOT EXISTS declined boolean NOT NULL DEFAULT false;
CREATE INDEX IF NOT EXISTS pause_approved ON pause (tenant, type, resumed_at) WHERE cause = 'cap' AND NOT declined;
