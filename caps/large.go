package caps

import (
	"context"
	_ "embed"
	"strconv"
	"time"

	"github.com/notifier/notifier/redisscript"
)

// The counter of a large cap divides its window into buckets, each of which expires as a whole.
const buckets = 64

func isLarge(caps []Cap) bool { return len(caps) == 1 && caps[0].Large }

func (c *Cap) largeKey() string { return c.Key + "/" + strconv.FormatInt(int64(c.Window), 36) }

// largeCounter is the in-memory counter of a large cap. Times are durations since the store was created.
type largeCounter struct {
	window time.Duration
	// ring holds the bucket with index i at i % len(ring).
	ring [buckets + 2]struct {
		index int64
		units map[name]struct{}
	}
}

func (c *largeCounter) width() time.Duration { return (c.window + buckets - 1) / buckets }

// indexOf returns the index of a time's bucket. The offset keeps the times of restored sends positive.
func (c *largeCounter) indexOf(at time.Duration) int64 { return int64((at + maxWindow) / c.width()) }

// usage deletes the expired buckets and counts the others. FreesAfter is when the oldest one expires.
func (c *largeCounter) usage(now time.Duration) (u Usage) {
	for i, first := 0, c.indexOf(now-c.window); i < len(c.ring); i++ {
		b := &c.ring[i]
		if b.index < first || len(b.units) == 0 {
			b.units = nil
			continue
		}
		if after := time.Duration(b.index+1)*c.width() - maxWindow + c.window - now; u.Count == 0 || after < u.FreesAfter {
			u.FreesAfter = after
		}
		u.Count += len(b.units)
	}
	return u
}

// remove deletes a unit, and returns the index of its bucket, or -1 if it is not counted.
func (c *largeCounter) remove(u name) int64 {
	for i := range c.ring {
		if _, ok := c.ring[i].units[u]; ok {
			delete(c.ring[i].units, u)
			return c.ring[i].index
		}
	}
	return -1
}

// add counts a unit in a bucket. Call usage first, to free the bucket's place.
func (c *largeCounter) add(u name, index int64) {
	b := &c.ring[index%int64(len(c.ring))]
	if b.index = index; b.units == nil {
		b.units = map[name]struct{}{}
	}
	b.units[u] = struct{}{}
}

func (c *largeCounter) spend(of Cap, u name, now time.Duration) Decision {
	used, was := c.usage(now), c.remove(u)
	if was >= 0 {
		used.Count--
	}
	if used.Count >= of.Limit {
		if was >= 0 {
			c.add(u, was)
		}
		return Decision{Denied: of.Name, After: used.FreesAfter}
	}
	c.add(u, c.indexOf(now))
	return Decision{Granted: true}
}

// largeCounter returns the counter of a large cap. It also checks a random counter, and evicts it if it is empty.
func (m *Memory) largeCounter(c Cap, now time.Duration) *largeCounter {
	key := m.hashName(c.largeKey())
	for other, counter := range m.large {
		if other != key && counter.usage(now).Count == 0 {
			delete(m.large, other)
		}
		break
	}
	if m.large[key] == nil {
		m.large[key] = &largeCounter{window: min(c.Window, maxWindow)}
	}
	return m.large[key]
}

var (
	//go:embed large.lua
	largeSource string
	largeScript = redisscript.Together("caps/large.lua", largeSource)
)

// largeCall returns a call of large.lua, which documents the operations.
func (r *Redis) largeCall(operation string, c Cap, unit string, at int64) *scriptCall {
	c.Key = c.largeKey()
	key := r.counterKeys([]Cap{c})[0]
	return &scriptCall{largeScript, []string{key, string(appendDigest([]byte(key), unit, 12))}, []any{operation, c.Limit, ceilMicros(c.Window), at}}
}

// runLarge runs an operation of large.lua and returns its two results.
func (r *Redis) runLarge(ctx context.Context, operation string, c Cap, unit string, at int64) (int64, time.Duration, error) {
	call := r.largeCall(operation, c, unit, at)
	reply, err := r.run.Run(ctx, call.script, call.keys, call.args...)
	if err != nil {
		return 0, 0, err
	}
	n, err := parseIntegers(reply, 2)
	if err != nil {
		return 0, 0, err
	}
	return n[0], time.Duration(n[1]) * time.Microsecond, nil
}
