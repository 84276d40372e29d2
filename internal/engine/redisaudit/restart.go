package redisaudit

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier/redisscript"
)

// restartInterval is the minimum time between the rebuilds that restarts cause. Behind a proxy, each INFO can come from
// another server, and continuous rebuilds would delay every message that has a frequency cap.
const restartInterval = 10 * time.Minute

var (
	//go:embed restarted.lua
	restartedSource string
	//go:embed rebuilt.lua
	rebuiltSource string

	restartedScript = redisscript.Named("redisaudit/restarted.lua", restartedSource)
	rebuiltScript   = redisscript.Named("redisaudit/rebuilt.lua", rebuiltSource)
)

// runIDs tracks the run_id of every primary, as one sorted list. A server picks a new run_id at each start. One key
// holds the list for a whole cluster: if its own shard goes back to a snapshot, the list is outdated too.
type runIDs struct {
	// running is the list at the last Audit. It is empty if that call failed, or INFO is denied.
	running string
	// stored is the list that this process last found in Redis.
	stored string
	// reported is the list for which Restarted last returned true. Filled stores it.
	reported string
	// dials is the client's count of new connections when Restarted last looked at it.
	dials uint32
	// deferredUntil is when restartInterval allows the next rebuild.
	deferredUntil time.Time
}

func (a *Audit) setRunning(ids []string) {
	slices.Sort(ids)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.runs.running = strings.TrimSpace(strings.Join(ids, " "))
}

// Restarted reports whether a primary has restarted or been replaced since the data was last known to be complete. It
// may then have loaded an old snapshot, or lack its predecessor's last writes. Restarted keeps returning true until any
// process calls Filled. A further restart is reported only once ten minutes have passed since that call.
//
// Call Restarted after a successful Intact. It relies on regular calls of Audit, and sends no command while nothing
// changes. It returns false if INFO is denied.
func (a *Audit) Restarted(ctx context.Context) (bool, error) {
	// A quick restart causes no error, but it closes every connection.
	if a.hasReconnected() {
		if _, err := a.Audit(ctx); err != nil {
			return false, err
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	runs := &a.runs
	runs.reported = ""
	if runs.running == "" || runs.running == runs.stored || time.Now().Before(runs.deferredUntil) {
		return false, nil
	}
	// Redis lacks the list if it was evicted, or is newer than the snapshot. This process's copy then replaces it.
	reply, err := a.run.Run(ctx, restartedScript, a.restartKeys(), runs.running, cmp.Or(runs.stored, runs.running))
	if err != nil {
		return false, fmt.Errorf("check whether Redis has restarted: %w", err)
	}
	switch wait, _ := reply.(int64); {
	case wait < 0:
		runs.stored = runs.running
	case wait > 0:
		runs.deferredUntil = time.Now().Add(time.Duration(wait) * time.Millisecond)
	default:
		runs.reported = runs.running
	}
	return runs.reported != "", nil
}

// hasReconnected reports whether the client has opened a connection since the last call. It returns false while INFO
// fails, because a proxy can respond to INFO by closing the connection.
func (a *Audit) hasReconnected() bool {
	dials := a.client.PoolStats().Misses
	a.mu.Lock()
	defer a.mu.Unlock()
	changed := dials != a.runs.dials
	a.runs.dials = dials
	return changed && a.runs.running != ""
}

// storeReportedRuns ends the restart that Restarted reported, if any. The caller holds a.mu.
func (a *Audit) storeReportedRuns(ctx context.Context) error {
	if a.runs.reported == "" {
		return nil
	}
	if _, err := a.run.Run(ctx, rebuiltScript, a.restartKeys(), a.runs.reported, restartInterval.Milliseconds()); err != nil {
		return fmt.Errorf("record that frequency caps were rebuilt after a restart: %w", err)
	}
	a.runs.stored = a.runs.reported
	a.runs.reported = ""
	return nil
}

func (a *Audit) restartKeys() []string { return []string{a.key("runs"), a.key("rebuilt")} }
