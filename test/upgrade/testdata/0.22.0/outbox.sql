DO $$
BEGIN
    CREATE TABLE notifier_outbox (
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
    -- Supabase can grant new tables to the roles of its public API, and messages contain reset tokens.
    IF to_regrole('anon') IS NOT NULL THEN
        REVOKE ALL ON notifier_outbox FROM anon;
    END IF;
    IF to_regrole('authenticated') IS NOT NULL THEN
        REVOKE ALL ON notifier_outbox FROM authenticated;
    END IF;
EXCEPTION WHEN duplicate_table THEN
    -- An existing table keeps its grants, because the application's transactions may depend on them.
    NULL;
END
$$;

DO $$
BEGIN
    -- Even if the index exists, CREATE INDEX waits for open transactions, and blocks inserts meanwhile.
    IF to_regclass(quote_ident(current_schema()) || '.notifier_outbox_due') IS NULL THEN
        CREATE INDEX IF NOT EXISTS notifier_outbox_due ON notifier_outbox (due_at) WHERE state = 'pending';
    END IF;
END
$$;
