package bench

import (
	"context"
	"math"
	"os"
	"time"
)

// spent is the processor time, user and system, of each process that has a part in a
// message. A store that is not there, or that does not tell, has none.
type spent struct{ client, server, provider, postgres, redis time.Duration }

func (s spent) since(b spent) spent {
	return spent{s.client - b.client, s.server - b.server, s.provider - b.provider, s.postgres - b.postgres, s.redis - b.redis}
}

// spent reads what the processes have run for so far: of the servers that are
// measured, the one of side s. The client is this process, without what it takes to read
// all this.
func (b *Run) spent(ctx context.Context, s *side) (t spent, err error) {
	own := cpuTime(os.Getpid())
	t.client = own - b.reading
	defer func() { b.reading += cpuTime(os.Getpid()) - own }()
	if b.world != nil {
		t.server, t.provider = cpuTime(s.process.Pid), cpuTime(b.world.simulator.Pid)
	}
	if b.stores != nil && !s.bare {
		t.postgres = b.stores.processorTime()
		t.redis, err = b.stores.redisTime(ctx)
	}
	return t, err
}

// processorOf returns the CPU time per message over all of a side's turns. It uses means in
// whole microseconds, because medians of the processes would not add up to their total.
func processorOf(side string, all []turn) Processor {
	each := func(of func(spent) time.Duration) float64 {
		var total time.Duration
		sent := 0
		for _, t := range all {
			total, sent = total+of(t.spent), sent+t.sent
		}
		return math.Round(float64(total.Microseconds()) / float64(max(1, sent)))
	}
	p := Processor{
		Side:     side,
		Client:   each(func(s spent) time.Duration { return s.client }),
		Server:   each(func(s spent) time.Duration { return s.server }),
		Provider: each(func(s spent) time.Duration { return s.provider }),
		Postgres: each(func(s spent) time.Duration { return s.postgres }),
		Redis:    each(func(s spent) time.Duration { return s.redis }),
	}
	p.Together = p.Client + p.Server + p.Provider + p.Postgres + p.Redis
	return p
}
