package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/notifier/notifier/internal/storage/feed"
)

// capturingSQL is true if both triggers are installed and enabled.
const capturingSQL = `(SELECT count(*) = 2 FROM pg_trigger
	WHERE tgrelid IN ('outcome'::regclass, 'evidence'::regclass) AND tgname = 'capture_events' AND tgenabled <> 'D')`

// CaptureEvents installs or removes the triggers that the event feed requires. It is
// idempotent and can run while nodes are serving. Call it after Migrate, as the owner of the tables.
func CaptureEvents(ctx context.Context, url string, enable bool) (err error) {
	const (
		// The function runs as its owner, so that a missing grant cannot prevent recording an outcome. It adds rows to
		// the event_inbox table only while a feed is active, because nothing else would remove them.
		install = `CREATE OR REPLACE FUNCTION capture_%[1]s() RETURNS trigger LANGUAGE plpgsql
			SECURITY DEFINER SET search_path = %[3]s, pg_temp AS $$ BEGIN
				INSERT INTO event_inbox (nid, ordinal, at) SELECT nid, ordinal, %[2]s FROM added
					WHERE %[2]s < (SELECT max(active_until) FROM event_feed);
				RETURN NULL;
			END $$;
			REVOKE ALL ON FUNCTION capture_%[1]s() FROM PUBLIC;
			CREATE OR REPLACE TRIGGER capture_events AFTER INSERT ON %[1]s REFERENCING NEW TABLE AS added
				FOR EACH STATEMENT EXECUTE FUNCTION capture_%[1]s()`
		remove = `DROP FUNCTION IF EXISTS capture_%s() CASCADE`
		find   = `SELECT relnamespace::regnamespace::text, ` + capturingSQL + ` FROM pg_class WHERE oid = 'event_inbox'::regclass`
	)
	c, err := connectForMigration(ctx, url)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close(context.WithoutCancel(ctx))) }()
	turn, err := lockMigrations(ctx, url)
	if err != nil {
		return fmt.Errorf("wait for another migration: %w", err)
	}
	defer func() { err = errors.Join(err, turn.Close(context.WithoutCancel(ctx))) }()
	if err := checkSchemaVersion(ctx, c); err != nil {
		return err
	}
	var namespace string
	var capturing bool
	if err := c.QueryRow(ctx, find).Scan(&namespace, &capturing); err != nil || enable && capturing {
		return err
	}
	// Change the evidence trigger first, so that a receipt for a captured outcome is always captured too.
	for _, table := range []struct{ name, time string }{{"evidence", "at"}, {"outcome", "finished_at"}} {
		statements := fmt.Sprintf(remove, table.name)
		if enable {
			statements = fmt.Sprintf(install, table.name, table.time, namespace)
		}
		if err := inTransactionWithLock(ctx, c, statements, nil); err != nil {
			return fmt.Errorf("change the event trigger on %s: %w", table.name, err)
		}
	}
	// Default privileges have applied to the new functions. The next release's schema is that release's to protect.
	if err := checkSchemaIsNotNewer(ctx, c); errors.Is(err, ErrSchema) {
		return nil
	} else if err != nil {
		return err
	}
	return revokePublicAccess(ctx, c)
}

// RegisterFeeds starts or continues the event feeds of tenants.
func (l *Ledger) RegisterFeeds(ctx context.Context, tenants []string) error {
	// Recently registered feeds are skipped, so that a starting node rarely waits for the publisher's row lock. Writing
	// one row per transaction avoids deadlocks with the publisher.
	const register = `INSERT INTO event_feed (tenant, active_until)
		SELECT $2::text, t.until FROM (SELECT ` + sqlNow + ` + $3::bigint * interval '1 millisecond' AS until) t
		WHERE NOT EXISTS (SELECT 1 FROM event_feed WHERE tenant = $2 AND active_until > t.until - interval '1 hour')
		ON CONFLICT (tenant) DO UPDATE SET active_until = excluded.active_until`
	for _, tenant := range tenants {
		if err := l.updateFeedRow(ctx, "register event feed", register, tenant, feed.Retention.Milliseconds()); err != nil {
			return err
		}
	}
	return nil
}

// updateFeedRow runs a statement that changes at most one feed. Its arguments start at $2.
func (l *Ledger) updateFeedRow(ctx context.Context, action, statement string, args ...any) error {
	tag, err := l.hot.Exec(ctx, statement, append([]any{l.clockArgument()}, args...)...)
	if err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	l.commits.Add(tag.RowsAffected())
	return nil
}
