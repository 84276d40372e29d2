package bench

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"github.com/redis/go-redis/v9"

	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/redisscript"
)

// storeMeter measures the resource use of Postgres and Redis over its own connections. The CPU time
// of a local Postgres comes from the kernel; Redis reports its own.
type storeMeter struct {
	ledger *postgres.Ledger
	redis  redis.UniversalClient
	// parent is the PID of the Postgres postmaster, or 0 if it is remote.
	parent int
}

// storeCost holds the bytes of Postgres WAL and the number of Redis round trips.
type storeCost struct{ wal, roundTrips float64 }

func openStoreMeter(ctx context.Context, ledger, claims string) (*storeMeter, error) {
	client, err := redisscript.Open(claims)
	if err != nil {
		return nil, err
	}
	l, err := postgres.Open(ctx, ledger)
	if err != nil {
		return nil, errors.Join(err, client.Close())
	}
	m := &storeMeter{ledger: l, redis: client}
	u, err := l.Usage(ctx)
	if err != nil {
		m.close()
		return nil, err
	}
	// If Postgres is remote, its pid may belong to an unrelated local process.
	if p, err := procfs.NewProc(u.Pid); err == nil {
		if s, err := p.Stat(); err == nil && s.Comm == "postgres" {
			m.parent = s.PPID
		}
	}
	return m, nil
}

// read returns the usage so far. A nil meter returns zero.
func (m *storeMeter) read(ctx context.Context) (c storeCost, err error) {
	if m == nil {
		return c, nil
	}
	u, err := m.ledger.Usage(ctx)
	if err != nil {
		return c, err
	}
	c.wal = float64(u.WAL)
	return c, nil
}

func (m *storeMeter) redisTime(ctx context.Context) (total time.Duration, err error) {
	info, err := m.redis.Info(ctx, "cpu").Result()
	if err != nil {
		return 0, fmt.Errorf("query Redis CPU time: %w", err)
	}
	for line := range strings.Lines(info) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		if name != "used_cpu_sys" && name != "used_cpu_user" {
			continue
		}
		seconds, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return 0, fmt.Errorf("parse Redis CPU time: %w", err)
		}
		total += time.Duration(seconds * float64(time.Second))
	}
	return total, nil
}

// postgresTime returns the CPU time of all Postgres processes, including those that have exited.
func (m *storeMeter) postgresTime() time.Duration {
	if m.parent == 0 {
		return 0
	}
	return familyTime(m.parent, listChildren(m.parent))
}

func (m *storeMeter) close() {
	if m != nil {
		m.ledger.Close()
		_ = m.redis.Close()
	}
}

// storeCostPerDelivery returns the cost of one delivery: mean CPU time, and median WAL size and round trips.
func storeCostPerDelivery(target string, all []turn) Stores {
	var wal, trips []float64
	for _, t := range all {
		n := float64(max(1, t.sent))
		wal, trips = append(wal, t.stores.wal/n), append(trips, t.stores.roundTrips/n)
	}
	return Stores{Side: target, Postgres: cpuPerMessage(target, all).Postgres, WAL: Median(wal), RoundTrips: Median(trips)}
}
