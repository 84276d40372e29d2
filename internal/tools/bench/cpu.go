package bench

import (
	"context"
	"math"
	"os"
	"time"
)

// cpuUsage is the user and system time of each process. It is zero for a store that is absent or
// cannot be measured.
type cpuUsage struct{ client, server, provider, postgres, redis time.Duration }

func (s cpuUsage) minus(b cpuUsage) cpuUsage {
	return cpuUsage{s.client - b.client, s.server - b.server, s.provider - b.provider, s.postgres - b.postgres, s.redis - b.redis}
}

// readCPUUsage returns the CPU time used so far by the processes that serve s. The load generator's time excludes the
// cost of the measurement itself.
func (b *Run) readCPUUsage(ctx context.Context, s *target) (t cpuUsage, err error) {
	own := cpuTime(os.Getpid())
	t.client = own - b.reading
	defer func() { b.reading += cpuTime(os.Getpid()) - own }()
	if b.env != nil {
		t.server, t.provider = cpuTime(s.process.Pid), cpuTime(b.env.simulator.Pid)
	}
	if b.stores != nil && !s.bare {
		t.postgres = b.stores.postgresTime()
		t.redis, err = b.stores.redisTime(ctx)
	}
	return t, err
}

// cpuPerMessage returns the CPU time per message over all of a target's rounds. It uses means in whole microseconds,
// because per-process medians would not add up to the total.
func cpuPerMessage(target string, all []turn) Processor {
	each := func(of func(cpuUsage) time.Duration) float64 {
		var total time.Duration
		sent := 0
		for _, t := range all {
			total, sent = total+of(t.spent), sent+t.sent
		}
		return math.Round(float64(total.Microseconds()) / float64(max(1, sent)))
	}
	p := Processor{
		Side:     target,
		Client:   each(func(s cpuUsage) time.Duration { return s.client }),
		Server:   each(func(s cpuUsage) time.Duration { return s.server }),
		Provider: each(func(s cpuUsage) time.Duration { return s.provider }),
		Postgres: each(func(s cpuUsage) time.Duration { return s.postgres }),
		Redis:    each(func(s cpuUsage) time.Duration { return s.redis }),
	}
	p.Together = p.Client + p.Server + p.Provider + p.Postgres + p.Redis
	return p
}
