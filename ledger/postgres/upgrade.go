package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// Nodes of earlier releases ignore delivery terms that they do not know, such as quiet
// hours. Those terms may be stored only after FinishUpgrade has locked such nodes out.
const (
	// applicationName distinguishes this release's connections from those of earlier ones.
	applicationName = "notifier/2"
	// levelTag is written to the column "ended" by leases and redrives, where earlier
	// releases write ''. The column has no other meaning until a lease ends.
	levelTag = `'level2'`
	// finishedVersion is the row of schema_version that records a finished upgrade. Earlier
	// releases take it for a newer schema and do not start. Migrations stay below 1000.
	finishedVersion = `1002`
	finishedSQL     = `SELECT EXISTS (SELECT 1 FROM schema_version WHERE version = ` + finishedVersion + `)`
)

var errUnfinished = errors.New(`the upgrade is not finished: run "notifier migrate -finish"`)

// UpgradeFinished reports whether nodes of earlier releases are locked out. A true result is
// cached until the server restarts or fails over.
func (l *Ledger) UpgradeFinished(ctx context.Context) (finished bool, err error) {
	server := l.Changes() + 1
	if l.finishedOn.Load() == server {
		return true, nil
	}
	if err := l.hot.QueryRow(ctx, finishedSQL).Scan(&finished); err != nil {
		return false, fmt.Errorf("read the upgrade level: %w", err)
	}
	if finished {
		l.finishedOn.Store(server)
	}
	return finished, nil
}

// FinishUpgrade permanently prevents nodes of earlier releases from starting, leasing and
// redriving, which enables the features that they would ignore. Call it after Migrate, once
// all nodes are upgraded. Unless force is set, it fails while such a node is connected.
// already is true if there was nothing to do.
func FinishUpgrade(ctx context.Context, url string, force bool) (already bool, err error) {
	const earlier = `SELECT string_agg(DISTINCT coalesce(host(client_addr), 'role ' || usename, 'unknown'), ', ') FROM pg_stat_activity
		WHERE datname = current_database() AND application_name IN ('notifier', 'notifier read')`
	c, err := connectForMigration(ctx, url)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, c.Close(context.WithoutCancel(ctx))) }()
	if err := checkSchema(ctx, c); err != nil {
		return false, err
	}
	var clients *string
	if err := c.QueryRow(ctx, `SELECT (`+finishedSQL+`), (`+earlier+`)`).Scan(&already, &clients); err != nil || already {
		return already, err
	}
	if clients != nil && !force {
		return false, fmt.Errorf("nodes of an earlier release are still connected (%s): upgrade or stop them, "+
			"or add -force if these are hung nodes or idle pooler connections", *clients)
	}
	return false, lockOutEarlierReleases(ctx, c)
}

// lockOutEarlierReleases is idempotent. It alters one table per transaction, because nodes
// lock the two in either order.
func lockOutEarlierReleases(ctx context.Context, c *pgx.Conn) error {
	const (
		// An earlier release would redrive one hop of a route although another was sent.
		redrives = `ALTER TABLE later DROP CONSTRAINT IF EXISTS upgrade_this_node,
			ADD CONSTRAINT upgrade_this_node CHECK (fence > 0 OR reason <> 'due' OR ended <> '') NOT VALID`
		// A lease that an earlier release left behind must remain cancellable.
		leases = `ALTER TABLE q DROP CONSTRAINT IF EXISTS upgrade_this_node,
			ADD CONSTRAINT upgrade_this_node CHECK (status = 0 OR ended <> '' OR cancel <> '') NOT VALID;
			INSERT INTO schema_version (version, name) VALUES (` + finishedVersion + `, 'finished upgrade') ON CONFLICT DO NOTHING`
	)
	for _, statements := range []string{redrives, leases} {
		if err := alterQueue(ctx, c, statements); err != nil {
			return fmt.Errorf("finish the upgrade: %w", err)
		}
	}
	return nil
}

// alterQueue runs statements that need an exclusive lock. It waits only briefly at a time,
// because all nodes queue up behind a waiting lock.
func alterQueue(ctx context.Context, c *pgx.Conn, statements string) error {
	for range 60 {
		err := pgx.BeginFunc(ctx, c, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, `SET LOCAL lock_timeout = '250ms'; `+statements)
			return err
		})
		if !lostConflict(err) {
			return err
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return errors.New("a long transaction, such as a backup or vacuum, is using the queue: retry when it has ended")
}
