package redisscript

import (
	"context"
	"fmt"
	"net"
	"strconv"

	"github.com/redis/go-redis/v9"
)

// slotsHook makes go-redis read a cluster's topology from CLUSTER SLOTS, for which it has no option. It prefers CLUSTER
// SHARDS, which the ACL in deploy/redis.conf denies, and which also lists primaries without slots. Redis 7.0 reports a
// failed primary that way after a failover, so ForEachMaster would fail until that node rejoins.
//
// The hook converts the reply instead of rejecting the command. go-redis would then fall back to CLUSTER SLOTS, but
// would report the rejection in place of any error from the server.
type slotsHook struct{ node *redis.Client }

func (slotsHook) DialHook(next redis.DialHook) redis.DialHook { return next }

func (slotsHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (h slotsHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		shardsCmd, ok := cmd.(*redis.ClusterShardsCmd)
		if !ok {
			return next(ctx, cmd)
		}
		//lint:ignore SA1019 its replacement is the command that this hook avoids
		ranges, err := h.node.ClusterSlots(ctx).Result()
		if err != nil {
			return err
		}
		shards, err := convertToShards(ranges)
		shardsCmd.SetVal(shards)
		return err
	}
}

// convertToShards returns one shard for each slot range.
func convertToShards(ranges []redis.ClusterSlot) ([]redis.ClusterShard, error) {
	shards := make([]redis.ClusterShard, len(ranges))
	for i, r := range ranges {
		shards[i].Slots = []redis.SlotRange{{Start: int64(r.Start), End: int64(r.End)}}
		role := "master"
		for _, n := range r.Nodes {
			host, portText, _ := net.SplitHostPort(n.Addr) // an error leaves portText empty
			port, err := strconv.ParseInt(portText, 10, 64)
			if err != nil {
				return nil, fmt.Errorf("invalid address %q in the reply to CLUSTER SLOTS", n.Addr)
			}
			shards[i].Nodes = append(shards[i].Nodes, redis.Node{ID: n.ID, Endpoint: host, Port: port, Role: role, Health: "online"})
			role = "replica"
		}
	}
	return shards, nil
}
