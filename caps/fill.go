package caps

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/notifier/notifier/redisscript"
)

// Spent records a past send that counted against a frequency cap. FillAll rebuilds lost
// counters from these records.
type Spent struct {
	Cap          Cap
	Unit, Holder string
	At           time.Time
}

// FillAll restores counters from records of past sends, which can be in any order. After
// an error, only some records may have been applied, and retrying is safe.
func (m *Memory) FillAll(ctx context.Context, records []Spent) error {
	for _, s := range records {
		if err := m.Fill(ctx, s.Cap, s.Unit, s.Holder, s.At); err != nil {
			return err
		}
	}
	return nil
}

const (
	// fillers limits the concurrent Redis calls that FillAll makes to restore counters, so
	// that other Redis calls are not starved.
	fillers = 256
	// fillsPerCall is the maximum number of past sends that one Lua script call restores to
	// a counter. It is small because Redis serves no other client while a script runs.
	fillsPerCall = 64
)

// FillAll restores counters from records of past sends. It batches its Redis calls and
// is most efficient with a thousand records or more. Records can be in any order, and
// Spend can run concurrently. After an error, only some records may have been applied,
// and retrying is safe.
func (r *Redis) FillAll(ctx context.Context, records []Spent) error {
	calls, err := r.groupFills(records)
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return fmt.Errorf("fill: %w", err)
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	next := make(chan *scriptCall)
	var all sync.WaitGroup
	for range min(fillers, len(calls)) {
		all.Go(func() {
			for c := range next {
				if _, err := r.run.Run(ctx, c.script, c.keys, c.args...); err != nil {
					stop(err)
				}
			}
		})
	}
	for _, c := range calls {
		if ctx.Err() != nil {
			break
		}
		next <- c
	}
	close(next)
	all.Wait()
	if err := context.Cause(ctx); err != nil {
		return fmt.Errorf("fill: %w", err)
	}
	return nil
}

// scriptCall is one call of a Lua script.
type scriptCall struct {
	script *redisscript.Script
	keys   []string
	args   []any
}

// groupFills groups records of past sends by counter, into as few Lua script calls as
// possible.
func (r *Redis) groupFills(records []Spent) ([]*scriptCall, error) {
	var calls []*scriptCall
	open := make(map[string]*scriptCall, len(records))
	for i := range records {
		s := &records[i]
		on := []Cap{s.Cap}
		if err := checkUnit(s.Unit, s.Holder, on); err != nil {
			return nil, err
		}
		if s.Cap.Large {
			calls = append(calls, r.largeCall("fill", s.Cap, s.Unit, s.At.UnixMicro()))
			continue
		}
		key := r.counterKeys(on)[0]
		c := open[key]
		if c == nil || len(c.args) == 4*fillsPerCall {
			c = &scriptCall{script: fillScript, keys: []string{key}}
			open[key] = c
			calls = append(calls, c)
		}
		u, share := encodeMembers(s.Unit, s.Holder)
		c.args = append(c.args, u, share, ceilMicros(s.Cap.Window), s.At.UnixMicro())
	}
	return calls, nil
}
