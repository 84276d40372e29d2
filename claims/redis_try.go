package claims

import (
	"context"
	"time"

	"github.com/notifier/notifier/redisscript"
)

// Timed is a claim with a requested lifetime.
type Timed struct {
	Claim
	TTL time.Duration
}

// TryAcquire takes many claims with little CPU, and reports which were granted. The others may or may not have been
// acquired: call [Redis.Acquire] for each.
func (r *Redis) TryAcquire(ctx context.Context, all []Timed) []bool {
	succeeded := make([]bool, len(all))
	keys, calls := make([]string, len(all)), make([]redisscript.Call, len(all))
	for i, t := range all {
		if t.validateWithTTL(t.TTL) != nil {
			return succeeded
		}
		keys[i] = r.redisKey(t.Key)
		calls[i] = redisscript.Call{Keys: keys[i : i+1], Args: setArguments(t.Claim, t.TTL)}
	}
	for i, reply := range r.run.Try(ctx, setCommand, calls) {
		succeeded[i] = reply == "OK"
	}
	return succeeded
}
