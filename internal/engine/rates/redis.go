package rates

import (
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier/redisscript"
)

const (
	// nodeLife is how long after its last call a node still counts as active.
	nodeLife = 30 * time.Second
	// assumedNodes is the number of nodes to assume if Redis has never reported one.
	assumedNodes = 4
)

// Redis is a rate limit store shared by multiple processes. Each call runs one script
// on one key and uses the server's clock.
//
// If Redis is unavailable or rejects the script, each process falls back to a local
// share: the rate divided by the number of processes active in the 30 seconds before
// its last successful call, or by four if there was none. The total stays within the
// limit unless processes are added. Local and shared slots can overlap for up to Ahead
// when Redis fails or recovers.
type Redis struct {
	run *redisscript.Runner
	// head is the common key prefix, including the "{" that opens the hash tag.
	head       string
	node       string
	callNumber atomic.Int64
	local      *Memory

	mu    sync.Mutex
	nodes map[string]int64
}

// NewRedis returns a store that namespaces its keys with prefix. Use one store per
// process and one prefix per ledger.
func NewRedis(r *redisscript.Runner, prefix string) *Redis {
	return &Redis{run: r, head: "{" + untagged.Replace(prefix) + "/rate/", node: rand.Text(), local: NewMemory(), nodes: map[string]int64{}}
}

// untagged replaces braces, which would break the Redis Cluster hash tag.
var untagged = strings.NewReplacer("{", "(", "}", ")")

//go:embed take.lua
var takeSource string

var takeScript = redisscript.Named("rates/take.lua", takeSource)

// Take reserves up to n slots. If none are available, Slots.First is the retry delay.
// If Redis is unavailable or rejects the script, Take uses the local share and returns
// no error.
func (r *Redis) Take(ctx context.Context, p Pace, n int) (Slots, error) {
	if err := checkRequest(ctx, p, n); err != nil {
		return Slots{}, err
	}
	every := ceilMicros(p.Every)
	reply, err := r.run.Run(ctx, takeScript, []string{r.head + untagged.Replace(p.Key) + "}"},
		r.node, r.callNumber.Add(1), every, n, p.lookaheadMicros(), nodeLife.Microseconds())
	switch {
	case errors.Is(err, redisscript.ErrUnreachable), errors.Is(err, redisscript.ErrRefused):
		return r.local.reserveSlots(&p, every*r.nodeCount(p.Key), n), nil
	case err != nil:
		return Slots{}, fmt.Errorf("reserve capacity under rate limit %q: %w", p.Key, err)
	}
	granted, from, nodes, err := parseReply(reply)
	if err != nil {
		return Slots{}, fmt.Errorf("reserve capacity under rate limit %q: %w", p.Key, err)
	}
	r.mu.Lock()
	r.nodes[p.Key] = nodes
	r.mu.Unlock()
	return newSlots(granted, from, every), nil
}

// nodeCount returns the number of nodes among which the rate is divided while Redis is unavailable.
func (r *Redis) nodeCount(key string) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := r.nodes[key]; n > 0 {
		return n
	}
	return assumedNodes
}

func parseReply(reply any) (granted int, from, nodes int64, err error) {
	var n [3]int64
	list, _ := reply.([]any)
	ok := len(list) == len(n)
	for i := 0; ok && i < len(n); i++ {
		n[i], ok = list[i].(int64)
	}
	if !ok {
		return 0, 0, 0, fmt.Errorf("unexpected Redis reply %v, want three integers", reply)
	}
	return int(n[0]), n[1], n[2], nil
}
