// Package redisaudit checks the settings of the Redis that stores claims and caps,
// detects data loss, and stores the mark used to detect lost ledger commits.
//
// Every process detects a complete loss of data, until one of them finishes refilling
// it. [Audit.Lost] also records the loss for processes that start later. [Audit.Restarted]
// detects a restart or failover, which can lose recent writes. The package does not
// detect evictions, and does not restore data.
package redisaudit

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/notifier/notifier/redisscript"
)

// Audit checks a single server, Sentinel deployment or cluster. It is safe for
// concurrent use.
type Audit struct {
	client redis.UniversalClient
	run    *redisscript.Runner
	// watched holds the script runners whose rejected commands Refused reports. The first is a.run.
	watched []*redisscript.Runner
	ledger  string
	// accepted lists the settings whose warnings are suppressed.
	accepted []string
	// markers holds the Redis keys whose absence shows that data was lost.
	markers []string

	mu sync.Mutex
	// seen maps each marker key to its ID when the data was last known to be complete. missed holds the IDs of the
	// markers that made the last Intact call return false.
	seen, missed map[string]string
	runs         runIDs
}

// New returns an Audit for one ledger's data. The client must come from
// redisscript.Open, and the caller must close it.
func New(client redis.UniversalClient, ledgerID string) *Audit {
	_, cluster := client.(*redis.ClusterClient)
	run := redisscript.NewRunner(client)
	return &Audit{
		client: client, run: run, watched: []*redisscript.Runner{run}, ledger: ledgerID, markers: markerKeys(ledgerID, cluster),
		seen: map[string]string{}, missed: map[string]string{},
	}
}

// key returns the name of one of the ledger's keys. They all have the same cluster slot.
func (a *Audit) key(name string) string { return "{" + a.ledger + "}:" + name }

// Watch includes another runner's rejections in Refused. Call it before using the
// Audit.
func (a *Audit) Watch(r *redisscript.Runner) { a.watched = append(a.watched, r) }

// Refused describes recently rejected scripts and commands without contacting Redis.
// See [redisscript.Runner.Refused].
func (a *Audit) Refused() (faults []string) {
	for _, r := range a.watched {
		for _, err := range r.Refused() {
			faults = append(faults, err.Error()+" (compare the Redis user's permissions with deploy/redis.conf)")
		}
	}
	return faults
}

// Audit describes the unsafe settings of each primary, in a stable order. It also reads the run IDs for Restarted.
func (a *Audit) Audit(ctx context.Context) ([]string, error) {
	var mu sync.Mutex
	var faults, ids []string
	one := func(ctx context.Context, c *redis.Client) error {
		found, id, err := a.auditServer(ctx, c)
		if err != nil {
			return fmt.Errorf("read the settings of Redis at %s: %w", c.Options().Addr, err)
		}
		mu.Lock()
		defer mu.Unlock()
		faults = append(faults, found...)
		ids = append(ids, id)
		return nil
	}
	var err error
	switch c := a.client.(type) {
	case *redis.ClusterClient:
		err = c.ForEachMaster(ctx, one)
	case *redis.Client:
		err = one(ctx, c)
	default:
		err = fmt.Errorf("cannot check Redis settings with a client of type %T", c)
	}
	if err != nil {
		ids = nil
	}
	a.setRunning(ids)
	if advice := a.explainWrongScheme(err); advice != "" {
		return []string{advice}, nil
	}
	if err != nil {
		return nil, err
	}
	slices.Sort(faults)
	return slices.Compact(faults), nil
}

// auditServer checks the settings of one server, and returns its run ID. It uses INFO, which is often allowed where
// CONFIG GET is not. If INFO is denied too, HELLO still reveals the kind of server.
func (a *Audit) auditServer(ctx context.Context, c *redis.Client) (faults []string, runID string, err error) {
	text, err := c.Info(ctx).Result()
	if err == nil {
		info := parseInfo(text)
		if faults = a.checkModeRoleAndVersion(info); len(faults) == 0 {
			faults = a.checkSettings(info)
		}
		return faults, info["run_id"], nil
	}
	// Avoid errors.As: a wrapped Redis error comes from setting up the connection, not from INFO.
	if _, isReply := err.(redis.Error); !isReply || !redisscript.Refuses(err) {
		return nil, "", err
	}
	greeting, err := c.Do(ctx, "hello").Result()
	if err != nil && !redisscript.Refuses(err) {
		return nil, "", err
	}
	faults = a.checkModeRoleAndVersion(parseHello(greeting))
	if !a.isAccepted(SettingInfo) {
		faults = append(faults, "cannot check the settings because INFO is denied: grant it to the Redis user, as deploy/redis.conf does"+acceptHint(SettingInfo))
	}
	return faults, "", nil
}
