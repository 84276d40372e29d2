package postgres

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

// Nodes of earlier releases would mishandle some stored data, such as quiet hours or sub-lanes.
// It may be stored only after FinishUpgrade has locked such nodes out.
const (
	// applicationName distinguishes this release's connections from those of earlier ones.
	applicationName = "notifier/5"
	// levelTag is the value that leases and redrives write to the column "ended", to distinguish them from those of
	// earlier releases, which write '' or 'level2' to 'level4'. The column has no other meaning until a lease ends.
	levelTag = `'level5'`
	// Rows of schema_version with these versions record finished upgrades. routesLevel enables the features of
	// Intent.NeedsUpgrade, failoverLevel sub-lanes and account failover, capsLevel the caps beyond one recipient, and
	// latestLevel the records of opt-outs. The versions descend, because the release that added a level reads every lower
	// version as a migration. It thus treats the next level as a newer schema and does not start.
	routesLevel, failoverLevel, capsLevel, latestLevel = `1002`, `903`, `899`, `898`
)

func upgradeFinishedSQL(level string) string {
	return `SELECT EXISTS (SELECT 1 FROM schema_version WHERE version = ` + level + `)`
}

var errUnfinished = errors.New(`the upgrade is not finished: run "notifier migrate -finish"`)

// UpgradeFinished reports whether the nodes that would ignore the features of
// Intent.NeedsUpgrade are locked out.
func (l *Ledger) UpgradeFinished(ctx context.Context) (finished bool, err error) {
	return l.hasFinishedUpgrade(ctx, &l.finishedOn, routesLevel)
}

// AllowsFailover reports whether the nodes that would attribute a backup's attempt to the primary
// account are locked out. It is meant for the delivery engine.
func (l *Ledger) AllowsFailover(ctx context.Context) (bool, error) {
	return l.hasFinishedUpgrade(ctx, &l.failoverOn, failoverLevel)
}

// LatestUpgradeFinished reports whether the nodes that would ignore address, country and tenant caps are locked out.
// It is meant for the delivery engine.
func (l *Ledger) LatestUpgradeFinished(ctx context.Context) (bool, error) {
	return l.hasFinishedUpgrade(ctx, &l.capsOn, capsLevel)
}

// AllowsOptOutRecords reports whether the nodes that would not record a START are locked out. It is meant for the
// delivery engine.
func (l *Ledger) AllowsOptOutRecords(ctx context.Context) (bool, error) {
	return l.hasFinishedUpgrade(ctx, &l.latestOn, latestLevel)
}

// hasFinishedUpgrade reports whether an upgrade is finished. A true result is cached in seenOn until the
// server restarts or fails over.
func (l *Ledger) hasFinishedUpgrade(ctx context.Context, seenOn *atomic.Int64, level string) (finished bool, err error) {
	server := l.Changes() + 1
	if seenOn.Load() == server {
		return true, nil
	}
	if err := l.hot.QueryRow(ctx, upgradeFinishedSQL(level)).Scan(&finished); err != nil {
		return false, fmt.Errorf("read the upgrade level: %w", err)
	}
	if finished {
		seenOn.Store(server)
	}
	return finished, nil
}

// FinishUpgrade permanently prevents nodes of earlier releases from starting and leasing,
// which enables the features that they would ignore. Call it after Migrate, once
// all nodes are upgraded. Unless force is set, it fails while such a node is connected.
// already is true if there was nothing to do.
func FinishUpgrade(ctx context.Context, url string, force bool) (already bool, err error) {
	const earlier = `SELECT string_agg(DISTINCT coalesce(host(client_addr), 'role ' || usename, 'unknown'), ', ') FROM pg_stat_activity
		WHERE datname = current_database() AND application_name ~ '^notifier(/[2-4])?( read)?$'`
	c, err := connectForMigration(ctx, url)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, c.Close(context.WithoutCancel(ctx))) }()
	if err := checkSchemaVersion(ctx, c); err != nil {
		return false, err
	}
	var clients *string
	if err := c.QueryRow(ctx, `SELECT (`+upgradeFinishedSQL(latestLevel)+`), (`+earlier+`)`).Scan(&already, &clients); err != nil || already {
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
		// An earlier release could redrive a failed hop of a route even though another hop was sent.
		redrives = `ALTER TABLE later DROP CONSTRAINT IF EXISTS upgrade_this_node,
			ADD CONSTRAINT upgrade_this_node CHECK (fence > 0 OR reason <> 'due' OR ended <> '') NOT VALID`
		// A lease that an earlier release left behind must remain cancellable.
		leases = `ALTER TABLE q DROP CONSTRAINT IF EXISTS upgrade_this_node,
			ADD CONSTRAINT upgrade_this_node CHECK (status = 0 OR ended NOT IN ('', 'level2', 'level3', 'level4') OR cancel <> '') NOT VALID;
			INSERT INTO schema_version (version, name) SELECT unnest(ARRAY[` + routesLevel + `, ` + failoverLevel + `, ` + capsLevel + `, ` + latestLevel + `]),
				'finished upgrade' ON CONFLICT DO NOTHING`
	)
	for _, statements := range []string{redrives, leases} {
		if err := execWithLockRetry(ctx, c, statements); err != nil {
			return fmt.Errorf("finish the upgrade: %w", err)
		}
	}
	return nil
}

// execWithLockRetry runs statements that need an exclusive lock. It waits only briefly at a time,
// because all nodes queue up behind a waiting lock.
func execWithLockRetry(ctx context.Context, c *pgx.Conn, statements string) error {
	for range 60 {
		err := pgx.BeginFunc(ctx, c, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, `SET LOCAL lock_timeout = '250ms'; `+statements)
			return err
		})
		if !isTransactionConflict(err) {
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
