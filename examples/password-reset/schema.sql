-- Create the outbox first, with "notifier relay -schema".
BEGIN;

CREATE TABLE password_resets (
    -- The email's idempotency key.
    key         text PRIMARY KEY,
    user_id     text NOT NULL,
    token_hash  bytea NOT NULL UNIQUE,
    expires_at  timestamptz NOT NULL DEFAULT now() + interval '30 minutes',
    -- The latest event's state and time.
    email_state text NOT NULL DEFAULT 'pending',
    event_at    timestamptz NOT NULL DEFAULT '-infinity'
);

-- The relay never deletes a message, so reduce a reset to its key when the relay accepts or dead-letters it.
-- The function matches text, because the JSON operators fail on any message that contains \u0000.
CREATE FUNCTION erase_reset_token() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    reset_key text := substring(NEW.message::text FROM '"key"\s*:\s*"(password-reset/[^"]*)"');
BEGIN
    IF reset_key IS NOT NULL THEN
        NEW.message := json_build_object('key', reset_key);
    END IF;
    RETURN NEW;
END
$$;

CREATE TRIGGER erase_reset_token BEFORE UPDATE OF state ON notifier_outbox
    FOR EACH ROW WHEN (NEW.state <> 'pending') EXECUTE FUNCTION erase_reset_token();

COMMIT;
