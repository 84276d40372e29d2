package caps

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"time"

	"github.com/notifier/notifier/redisscript"
)

// Usage is the current state of one cap.
type Usage struct {
	// Count is the number of sends in the cap's window. It can exceed the limit if past
	// sends were restored with Fill, or if the limit was lowered.
	Count int
	// FreesAfter is the time until the remaining allowance next grows, because earlier sends
	// leave the window. It assumes no further Spend or Refund calls, and is zero if Count is
	// zero.
	FreesAfter time.Duration
}

// Usage returns the current count of each cap, in the order given, without changing it.
// All caps must have the same sharding key (Cap.Slot).
func (m *Memory) Usage(ctx context.Context, caps []Cap) ([]Usage, error) {
	if err := cmp.Or(checkCaps(caps), ctx.Err()); err != nil {
		return nil, fmt.Errorf("read usage: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.evictExpired()
	if isLarge(caps) {
		return []Usage{m.largeCounter(caps[0], now).usage(now)}, nil
	}
	usage := make([]Usage, len(caps))
	for i, c := range caps {
		s := m.scopes[m.hashName(c.Key)]
		if s == nil {
			continue
		}
		if units := s.countedUnits(now, c.Window); len(units) > 0 {
			next := units[max(0, len(units)-c.Limit)]
			usage[i] = Usage{Count: len(units), FreesAfter: next.at + c.Window - now}
		}
	}
	return usage, nil
}

var (
	//go:embed usage.lua
	usageSource string
	usageScript = redisscript.Named("caps/usage.lua", usageSource)
)

// Usage returns the current count of each cap without changing it, like [Memory.Usage].
func (r *Redis) Usage(ctx context.Context, caps []Cap) ([]Usage, error) {
	if err := cmp.Or(checkCaps(caps), ctx.Err()); err != nil {
		return nil, fmt.Errorf("read usage: %w", err)
	}
	usage := make([]Usage, len(caps))
	if len(caps) == 0 {
		return usage, nil
	}
	if isLarge(caps) {
		count, after, err := r.runLarge(ctx, "usage", caps[0], "", 0)
		if err != nil {
			return nil, fmt.Errorf("read usage: %w", err)
		}
		return []Usage{{Count: int(count), FreesAfter: after}}, nil
	}
	args := make([]any, 0, 2*len(caps))
	for _, c := range caps {
		args = append(args, c.Limit, ceilMicros(c.Window))
	}
	reply, err := r.run.Run(ctx, usageScript, r.counterKeys(caps), args...)
	if err != nil {
		return nil, fmt.Errorf("read usage: %w", err)
	}
	n, err := parseIntegers(reply, 2*len(caps))
	if err != nil {
		return nil, fmt.Errorf("read usage: %w", err)
	}
	for i := range usage {
		usage[i] = Usage{Count: int(n[2*i]), FreesAfter: time.Duration(n[2*i+1]) * time.Microsecond}
	}
	return usage, nil
}
