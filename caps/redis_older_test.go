package caps

import (
	"context"
	_ "embed"
	"time"

	"github.com/notifier/notifier/redisscript"
)

//go:embed testdata/aa7d601/spend.lua
var olderSpendSource string

var olderSpendScript = redisscript.New(olderSpendSource)

// spendLikeOlderRelease spends like release 0.1.0, whose nodes can share a Redis with newer ones during an upgrade.
func (r *Redis) spendLikeOlderRelease(ctx context.Context, unit, holder string, on []Cap) (Decision, int64, error) {
	u, share := encodeMembers(unit, holder)
	args := []any{u, share}
	for _, c := range on {
		args = append(args, c.Limit, ceilMicros(c.Window))
	}
	reply, err := r.run.Run(ctx, olderSpendScript, r.counterKeys(on), args...)
	if err != nil {
		return Decision{}, 0, err
	}
	n, err := parseIntegers(reply, 3)
	switch {
	case err != nil:
		return Decision{}, 0, err
	case n[0] == 0:
		return Decision{Granted: true}, n[2], nil
	}
	return Decision{Denied: on[n[0]-1].Name, After: time.Duration(n[1]) * time.Microsecond}, n[2], nil
}
