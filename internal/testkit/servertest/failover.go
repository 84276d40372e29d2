package servertest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"
)

// URL returns a redis+sentinel:// URL that lists all sentinels.
func (s *Sentinel) URL() string {
	addrs := make([]string, len(s.watchers))
	for i, w := range s.watchers {
		addrs[i] = w.port.addr()
	}
	return "redis+sentinel://" + strings.Join(addrs, ",") + "/" + sentinelName
}

// Primary returns the server that accepts writes, as of the last WaitPromoted.
func (s *Sentinel) Primary() *Redis { return s.primary }

// Replica returns the other server, which may not be running.
func (s *Sentinel) Replica() *Redis { return s.replica }

// HoldReplica stops replication, so that the replica misses all later writes. It pauses the replica
// and also disconnects it, because a paused replica would read the buffered writes from its socket
// when it resumes.
func (s *Sentinel) HoldReplica() error {
	if err := s.replica.Pause(); err != nil {
		return err
	}
	s.held = true
	ctx, cancel := context.WithTimeout(context.Background(), serverTimeout)
	defer cancel()
	if err := s.primary.Client().ClientKillByFilter(ctx, "TYPE", "replica").Err(); err != nil {
		return reportError(s.tb, err)
	}
	return reportError(s.tb, poll(ctx, 5*time.Millisecond, func(ctx context.Context) error {
		return checkReplicationInfo(ctx, s.primary, "connected_slaves:0")
	}))
}

// ReleaseReplica undoes HoldReplica, and the replica catches up.
func (s *Sentinel) ReleaseReplica() error {
	if !s.held {
		return nil
	}
	s.held = false
	return s.replica.Resume()
}

// KillPrimary kills the primary. If HoldReplica paused the replica, it resumes without the writes it missed.
func (s *Sentinel) KillPrimary() error {
	if err := s.primary.Kill(); err != nil {
		return err
	}
	if err := s.ReleaseReplica(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), serverTimeout)
	defer cancel()
	return reportError(s.tb, s.setDownAfter(ctx, expectedDownAfter))
}

func (s *Sentinel) setDownAfter(ctx context.Context, d time.Duration) error {
	for _, w := range s.watchers {
		if err := w.client.Do(ctx, "SENTINEL", "SET", sentinelName, "down-after-milliseconds", d.Milliseconds()).Err(); err != nil {
			return fmt.Errorf("configure the sentinel at %s: %w", w.port.addr(), err)
		}
	}
	return nil
}

// WaitPromoted waits until the replica has become the primary and every sentinel agrees. It then
// swaps Primary and Replica.
func (s *Sentinel) WaitPromoted(ctx context.Context) error {
	host, port, err := net.SplitHostPort(s.replica.Addr())
	if err != nil {
		return reportError(s.tb, err)
	}
	err = poll(ctx, 20*time.Millisecond, func(ctx context.Context) error {
		for _, w := range s.watchers {
			got, err := w.client.Do(ctx, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", sentinelName).StringSlice()
			if err != nil {
				return err
			}
			if len(got) != 2 || got[0] != host || got[1] != port {
				return fmt.Errorf("await the promotion: the sentinel at %s names %v", w.port.addr(), got)
			}
		}
		return checkReplicationInfo(ctx, s.replica, "role:master")
	})
	if err == nil {
		s.primary, s.replica = s.replica, s.primary
		err = s.setDownAfter(ctx, downAfter)
	}
	return reportError(s.tb, err)
}

// Rejoin restarts the former primary as a replica, and waits until the sentinels could promote it
// again. Writes that it had not replicated are lost.
func (s *Sentinel) Rejoin(ctx context.Context) error {
	if s.replica.Pid() == 0 {
		if err := s.replica.Restart(); err != nil {
			return err
		}
	}
	err := s.startReplication(ctx, s.replica, s.primary)
	if err == nil {
		err = poll(ctx, 20*time.Millisecond, s.checkFailoverReady)
	}
	return reportError(s.tb, err)
}

// Stop kills all servers and removes their data.
func (s *Sentinel) Stop() error {
	var all error
	for _, w := range s.watchers {
		all = errors.Join(all, w.stop())
	}
	for _, r := range []*Redis{s.primary, s.replica} {
		if r != nil {
			all = errors.Join(all, r.Stop())
		}
	}
	return all
}
