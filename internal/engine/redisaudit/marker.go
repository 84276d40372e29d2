package redisaudit

import (
	"context"
	"crypto/rand"
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier/redisscript"
)

// A marker is a key that never expires, so its absence proves that Redis lost its data. Its value is a random
// ID, with a prefix that shows whether the data has been rebuilt since the marker was created.
const (
	filling = "filling:"
	filled  = "filled:"
)

var (
	//go:embed intact.lua
	intactSource string
	//go:embed filled.lua
	filledSource string
	//go:embed lost.lua
	lostSource string
	//go:embed mark.lua
	markSource string

	intactScript = redisscript.Named("redisaudit/intact.lua", intactSource)
	filledScript = redisscript.Named("redisaudit/filled.lua", filledSource)
	lostScript   = redisscript.Named("redisaudit/lost.lua", lostSource)
	markScript   = redisscript.Named("redisaudit/mark.lua", markSource)
)

// Intact reports whether Redis has kept its data since this process last checked. The first call reports whether any
// process has called Filled. Intact creates missing marker keys. Once it has returned false, it keeps returning false
// until Filled is called. It returns an error if Redis rejects writes.
func (a *Audit) Intact(ctx context.Context) (bool, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.missed = map[string]string{}
	for _, key := range a.markers {
		reply, err := a.run.Run(ctx, intactScript, []string{key}, filling+rand.Text())
		if err != nil {
			return false, fmt.Errorf("check data-loss marker: %w", err)
		}
		value, _ := reply.(string)
		id, whole := strings.CutPrefix(value, filled)
		if !whole {
			id = strings.TrimPrefix(value, filling)
		}
		if was, known := a.seen[key]; whole && (!known || was == id) {
			a.seen[key] = id
			continue
		}
		a.missed[key] = id
		a.runs.stored = "" // that key may be lost too
	}
	return len(a.missed) == 0, nil
}

// Filled records that the data missing at the last Intact or Restarted has been restored. If data
// was lost again meanwhile, the next Intact still returns false.
func (a *Audit) Filled(ctx context.Context) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(a.missed)) {
		id := a.missed[key]
		reply, err := a.run.Run(ctx, filledScript, []string{key}, filling+id, filled+id)
		if err != nil {
			return fmt.Errorf("record that frequency caps were rebuilt: %w", err)
		}
		if reply == int64(1) {
			a.seen[key] = id
		}
		delete(a.missed, key)
	}
	return a.storeReportedRuns(ctx)
}

// Lost returns the remaining lifetime of the record of a data loss, or zero if there is none. If lasts is positive,
// Lost first writes a record with that lifetime. Write the record before calling Filled, so that every process that
// sees the restored data also sees the record. If another data loss erases the record, Intact detects that loss.
func (a *Audit) Lost(ctx context.Context, lasts time.Duration) (time.Duration, error) {
	reply, err := a.run.Run(ctx, lostScript, []string{a.key("lost")}, max(lasts, 0).Milliseconds())
	if err != nil {
		return 0, fmt.Errorf("record data loss: %w", err)
	}
	left, _ := reply.(int64)
	return time.Duration(left) * time.Millisecond, nil
}

// Mark stores a position in the ledger's commit history by compare-and-swap, and returns the stored value. If the swap
// fails, that value is another process's position. If the new position is empty, Mark only reads, and returns "" if
// none is stored. The value never expires, so a restored backup is detected regardless of its age.
func (a *Audit) Mark(ctx context.Context, was, is string) (string, error) {
	reply, err := a.run.Run(ctx, markScript, []string{a.key("mark")}, was, is)
	if err != nil {
		return "", fmt.Errorf("store the marker that detects lost ledger commits: %w", err)
	}
	now, _ := reply.(string)
	return now, nil
}
