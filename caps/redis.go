package caps

import (
	"cmp"
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"github.com/notifier/notifier/redisscript"
)

// Redis stores frequency cap counters that multiple processes share. It supports a
// single server, Sentinel and Cluster. Each send is checked and counted atomically,
// using the server's clock.
//
// A failover or restart can lose recorded sends, and counts are then too low until Fill
// restores them. Setting the server's clock back makes sends count for longer, and
// setting it forward expires them early.
//
// A counter's Redis key expires when its newest send leaves the window.
type Redis struct {
	run *redisscript.Runner
	// head is the common key prefix. It includes the "{" that opens the Redis Cluster hash tag.
	head string
}

// NewRedis returns a store that namespaces its keys with prefix. Use one prefix per
// ledger.
func NewRedis(r *redisscript.Runner, prefix string) *Redis {
	return &Redis{run: r, head: "{" + untagged.Replace(prefix) + "/cap/"}
}

// untagged replaces braces in a key prefix, which would break the Redis Cluster hash tag.
var untagged = strings.NewReplacer("{", "(", "}", ")")

var (
	//go:embed spend.lua
	spendSource string
	//go:embed shares.lua
	sharesSource string
	//go:embed refund.lua
	refundSource string
	//go:embed fill.lua
	fillSource string

	spendScript  = redisscript.Together("caps/spend.lua", spendSource)
	sharesScript = redisscript.Named("caps/shares.lua", sharesSource)
	refundScript = redisscript.Named("caps/refund.lua", refundSource)
	fillScript   = redisscript.Named("caps/fill.lua", fillSource)
)

// maxWindow is the maximum cap window passed to Redis. Lua uses floating-point numbers,
// which would lose precision on very large microsecond values.
const maxWindow = 10 * 365 * 24 * time.Hour

// Spend counts one send against the caps, like [Memory.Spend]. If it returns an error,
// Redis may still have counted the send. It is then safe to retry or to call Refund.
func (r *Redis) Spend(ctx context.Context, unit, holder string, caps []Cap) (Decision, error) {
	d, _, err := r.spend(ctx, unit, holder, caps)
	return d, err
}

// spend implements Spend. It also returns the Redis server's time of the decision, in
// microseconds.
func (r *Redis) spend(ctx context.Context, unit, holder string, caps []Cap) (Decision, int64, error) {
	if err := cmp.Or(checkUnit(unit, holder, caps), ctx.Err()); err != nil {
		return Decision{}, 0, fmt.Errorf("spend: %w", err)
	}
	if len(caps) == 0 {
		return Decision{Granted: true}, 0, nil
	}
	if isLarge(caps) {
		at, after, err := r.runLarge(ctx, "spend", caps[0], unit, 0)
		switch {
		case err != nil:
			return Decision{}, 0, fmt.Errorf("spend: %w", err)
		case at == 0:
			return Decision{Denied: caps[0].Name, After: after}, 0, nil
		}
		return Decision{Granted: true}, at, nil
	}
	reply, err := r.run.Run(ctx, spendScript, r.counterKeys(caps), spendArguments(unit, holder, caps)...)
	if err != nil {
		return Decision{}, 0, fmt.Errorf("spend: %w", err)
	}
	if at, ok := reply.(int64); ok {
		return Decision{Granted: true}, at, nil
	}
	n, err := parseIntegers(reply, 3)
	switch {
	case err != nil:
		return Decision{}, 0, fmt.Errorf("spend: %w", err)
	case n[0] < 1 || n[0] > int64(len(caps)):
		return Decision{}, 0, fmt.Errorf("spend: invalid Redis reply: it refers to cap %d, but the request has %d caps", n[0], len(caps))
	}
	return Decision{Denied: caps[n[0]-1].Name, After: time.Duration(n[1]) * time.Microsecond}, n[2], nil
}

func spendArguments(unit, holder string, caps []Cap) []any {
	u, share := encodeMembers(unit, holder)
	args := make([]any, 0, 3+2*len(caps))
	args = append(args, u, share, len(caps))
	for _, c := range caps {
		args = append(args, c.Limit, ceilMicros(c.Window))
	}
	return args
}

// Send holds the arguments of [Redis.Spend].
type Send struct {
	Unit, Holder string
	Caps         []Cap
}

// TrySpend counts many sends with little CPU, and reports which were granted. The others may or may not have been
// counted: call [Redis.Spend] for each. It grants none unless every send has a cap, and no cap is large.
func (r *Redis) TrySpend(ctx context.Context, all []Send) []bool {
	granted := make([]bool, len(all))
	calls := make([]redisscript.Call, len(all))
	for i, s := range all {
		if len(s.Caps) == 0 || isLarge(s.Caps) || checkUnit(s.Unit, s.Holder, s.Caps) != nil {
			return granted
		}
		calls[i] = redisscript.Call{Keys: r.counterKeys(s.Caps), Args: spendArguments(s.Unit, s.Holder, s.Caps)}
	}
	for i, reply := range r.run.Try(ctx, spendScript, calls) {
		_, granted[i] = reply.(int64)
	}
	return granted
}

// Refund undoes Spend for one holder, like [Memory.Refund]. It reads the timestamps of
// the holder's entries, then deletes the entries only if those timestamps are unchanged.
// A delete that reaches Redis late therefore cannot undo a newer Spend.
func (r *Redis) Refund(ctx context.Context, unit, holder string, caps []Cap) error {
	_, err := r.refund(ctx, unit, holder, caps)
	return err
}

func (r *Redis) refund(ctx context.Context, unit, holder string, caps []Cap) (int64, error) {
	if err := cmp.Or(checkUnit(unit, holder, caps), ctx.Err()); err != nil {
		return 0, fmt.Errorf("refund: %w", err)
	}
	if len(caps) == 0 {
		return 0, nil
	}
	if isLarge(caps) {
		at, _, err := r.runLarge(ctx, "read", caps[0], unit, 0)
		if at > 0 {
			_, _, err = r.runLarge(ctx, "refund", caps[0], unit, at)
		}
		if err != nil {
			return 0, fmt.Errorf("refund: %w", err)
		}
		return 0, nil
	}
	u, share := encodeMembers(unit, holder)
	keys := r.counterKeys(caps)
	reply, err := r.run.Run(ctx, sharesScript, keys, share)
	if err != nil {
		return 0, fmt.Errorf("refund: read frequency cap usage: %w", err)
	}
	seen, ok := reply.([]any)
	if !ok || len(seen) != len(keys) {
		return 0, fmt.Errorf("refund: read frequency cap usage: got %v, want %d scores", reply, len(keys))
	}
	at, err := r.run.Run(ctx, refundScript, keys, append([]any{u, share}, seen...)...)
	if err != nil {
		return 0, fmt.Errorf("refund: %w", err)
	}
	now, _ := at.(int64)
	return now, nil
}

// Fill restores a past send to a cap's counter, like [Memory.Fill]. It assumes that the
// caller's clock agrees with the Redis clock.
func (r *Redis) Fill(ctx context.Context, c Cap, unit, holder string, at time.Time) error {
	return r.FillAll(ctx, []Spent{{Cap: c, Unit: unit, Holder: holder, At: at}})
}

// counterKeys returns the Redis key of each cap's counter. A key contains a 24-bit hash of
// Cap.Slot, which selects the Redis Cluster node, and a 96-bit hash of Cap.Key, which
// identifies the counter.
func (r *Redis) counterKeys(caps []Cap) []string {
	keys := make([]string, len(caps))
	tag := append(make([]byte, 0, 128), r.head...)
	tag = append(appendDigest(tag, caps[0].Slot, 3), '}')
	for i, c := range caps {
		keys[i] = string(appendDigest(tag, c.Key, 12))
	}
	return keys
}

// appendDigest appends the first size bytes of name's SHA-256 in base64.
func appendDigest(to []byte, name string, size int) []byte {
	sum := sha256.Sum256([]byte(name))
	return base64.RawURLEncoding.AppendEncode(to, sum[:size])
}

// encodeMembers returns the two Redis sorted set members that record a send. u is a 96-bit
// hash of the send's ID (unit). share is u followed by a 64-bit hash of the destination
// (holder).
func encodeMembers(unit, holder string) (u, share string) {
	us, hs := sha256.Sum256([]byte(unit)), sha256.Sum256([]byte(holder))
	share = string(append(us[:12], hs[:8]...))
	return share[:12], share
}

// ceilMicros converts a cap window to microseconds. It rounds up so that a send never stops
// counting early.
func ceilMicros(window time.Duration) int64 {
	return (min(window, maxWindow) + time.Microsecond - 1).Microseconds()
}

func parseIntegers(reply any, n int) ([]int64, error) {
	list, ok := reply.([]any)
	if !ok || len(list) != n {
		return nil, fmt.Errorf("unexpected Redis reply %v, want %d integers", reply, n)
	}
	all := make([]int64, n)
	for i, x := range list {
		if all[i], ok = x.(int64); !ok {
			return nil, fmt.Errorf("unexpected Redis reply %v, want %d integers", reply, n)
		}
	}
	return all, nil
}
