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

// Intact reports whether Redis has kept its data since this process last checked or,
// on the first call, whether any process has filled it. It creates missing marker
// keys. After returning false, it does so until Filled is called.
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
	}
	return len(a.missed) == 0, nil
}

// Filled records that the data missing at the last Intact has been restored. If data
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
	return nil
}

// Lost returns the remaining lifetime of the data-loss record, or zero if there is
// none. Given a positive duration, it first writes a record with that lifetime. Write
// it before Filled so that every process that sees the refilled data also sees the
// record. Intact detects a further loss that takes the record with it.
func (a *Audit) Lost(ctx context.Context, lasts time.Duration) (time.Duration, error) {
	reply, err := a.run.Run(ctx, lostScript, []string{"{" + a.ledger + "}:lost"}, max(lasts, 0).Milliseconds())
	if err != nil {
		return 0, fmt.Errorf("record data loss: %w", err)
	}
	left, _ := reply.(int64)
	return time.Duration(left) * time.Millisecond, nil
}

// Mark compares and swaps the stored ledger mark and returns the resulting value,
// which is another process's mark if the swap failed. If the new mark is empty, it
// only reads, and returns "" if none is stored. Marks never expire, so a restored
// backup is detected regardless of its age.
func (a *Audit) Mark(ctx context.Context, was, is string) (string, error) {
	reply, err := a.run.Run(ctx, markScript, []string{"{" + a.ledger + "}:mark"}, was, is)
	if err != nil {
		return "", fmt.Errorf("store the marker that detects lost ledger commits: %w", err)
	}
	now, _ := reply.(string)
	return now, nil
}
