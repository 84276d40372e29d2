CREATE TABLE IF NOT EXISTS notifier_outbox (
    id              bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    -- The body of POST /v1/notifications, including "key". Unlike jsonb, json accepts
    -- \u0000, so text from a user cannot fail the application's transaction.
    message         json NOT NULL,
    created_at      timestamptz NOT NULL DEFAULT now() CHECK (isfinite(created_at)),
    -- The relay updates the remaining columns.
    state           text NOT NULL DEFAULT 'pending' CHECK (state IN ('pending', 'accepted', 'dead')),
    due_at          timestamptz NOT NULL DEFAULT now(),
    notification_id text,
    error           text
);

CREATE INDEX IF NOT EXISTS notifier_outbox_due ON notifier_outbox (due_at) WHERE state = 'pending';
