package servertest

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// slots is the number of hash slots in a Redis Cluster.
const slots = 16384

// clusterNodes is the minimum size of a Redis Cluster.
const clusterNodes = 3

// Cluster is a Redis Cluster of three masters without replicas.
type Cluster struct {
	tb    testing.TB
	nodes []*Redis
	buses []*port
}

// NewRedisCluster starts a cluster for a test. The arguments are options of
// redis-server for every node.
func NewRedisCluster(tb testing.TB, args ...string) *Cluster {
	tb.Helper()
	Program(tb, "redis-server")
	c, err := StartRedisCluster(args...)
	if err != nil {
		tb.Fatal(err)
	}
	c.tb = tb
	for _, node := range c.nodes {
		node.tb = tb
	}
	tb.Cleanup(func() { _ = c.Stop() })
	return c
}

// StartRedisCluster is like NewRedisCluster, for use outside tests.
func StartRedisCluster(args ...string) (*Cluster, error) {
	var c *Cluster
	err := onFreePorts(2*clusterNodes, func(ports []*port) error {
		c = &Cluster{buses: ports[clusterNodes:]}
		err := c.start(ports[:clusterNodes], args)
		if err != nil {
			_ = c.Stop()
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return c, nil
}

func (c *Cluster) start(ports []*port, args []string) error {
	ids := make([]string, clusterNodes)
	for i := range ids {
		ids[i] = randomID()
	}
	for i, p := range ports {
		node, err := prepareRedis("cluster", p, append([]string{
			"--cluster-enabled", "yes", "--cluster-port", fmt.Sprint(c.buses[i].number),
			"--cluster-node-timeout", "5000",
		}, args...)...)
		if err != nil {
			return err
		}
		c.nodes = append(c.nodes, node)
		// Keep the file outside the data directory, so that a node keeps its identity after RestartEmpty.
		table := filepath.Join(node.proc.dir, "nodes.conf")
		if err := os.WriteFile(table, []byte(c.nodesConf(ids, ports, i)), 0o600); err != nil {
			return err
		}
		node.proc.args = append(node.proc.args, "--cluster-config-file", table)
		if err := node.proc.start(); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), serverTimeout)
	defer cancel()
	return c.awaitOK(ctx)
}

// nodesConf returns a node's cluster state file. Writing it in advance avoids waiting for the nodes
// to discover each other.
func (c *Cluster) nodesConf(ids []string, ports []*port, myself int) string {
	var b strings.Builder
	for i, id := range ids {
		flags := "master"
		if i == myself {
			flags = "myself,master"
		}
		fmt.Fprintf(&b, "%s %s@%d %s - 0 0 %d connected %d-%d\n", id, ports[i].addr(), c.buses[i].number,
			flags, i+1, i*slots/clusterNodes, (i+1)*slots/clusterNodes-1)
	}
	fmt.Fprintf(&b, "vars currentEpoch %d lastVoteEpoch 0\n", clusterNodes)
	return b.String()
}

func randomID() string {
	var id [20]byte
	_, _ = rand.Read(id[:]) // never fails
	return hex.EncodeToString(id[:])
}

// AwaitOK waits until every node reports that all slots are served, which takes about two seconds
// after a node starts.
func (c *Cluster) AwaitOK(ctx context.Context) error { return reportError(c.tb, c.awaitOK(ctx)) }

func (c *Cluster) awaitOK(ctx context.Context) error {
	return poll(ctx, 20*time.Millisecond, func(ctx context.Context) error {
		for _, node := range c.nodes {
			info, err := node.Client().ClusterInfo(ctx).Result()
			if err != nil {
				return err
			}
			for _, want := range []string{"cluster_state:ok", fmt.Sprintf("cluster_slots_ok:%d", slots)} {
				if !strings.Contains(info, want+"\r\n") {
					return fmt.Errorf("await the cluster: %s does not report %s", node.Addr(), want)
				}
			}
		}
		return nil
	})
}

// URL returns a redis+cluster:// URL that lists all nodes.
func (c *Cluster) URL() string {
	addrs := make([]string, len(c.nodes))
	for i, node := range c.nodes {
		addrs[i] = node.Addr()
	}
	return "redis+cluster://" + strings.Join(addrs, ",")
}

// Nodes returns the masters in slot order.
func (c *Cluster) Nodes() []*Redis { return c.nodes }

// Stop kills the cluster and removes its data.
func (c *Cluster) Stop() error {
	var first error
	for _, node := range c.nodes {
		if err := node.Stop(); err != nil && first == nil {
			first = err
		}
	}
	for _, bus := range c.buses {
		bus.release()
	}
	return first
}
