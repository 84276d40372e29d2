//go:build measure

package compare

import (
	"syscall"
	"time"
)

// providerOutage is the length of both kinds of provider outage.
const providerOutage = 10 * time.Second

type fault struct {
	name  string
	times int
	// inject returns when the fault has ended.
	inject func(*run)
	// harmless is true if the fault must cost notifier no message, under either order.
	harmless bool
	// leavesLeases is true if messages can wait minutes for a lease to expire. Such faults come last, and the run waits
	// for those messages only once.
	leavesLeases bool
}

// The deploys come between the provider's outages, so that the circuit breakers start each outage without a history.
var faults = []fault{
	{name: "no fault", times: 1, harmless: true, inject: func(*run) {}},
	{name: "provider unreachable for 10 s", times: 1, inject: (*run).disconnectProvider},
	{name: "deploy (SIGTERM)", times: 5, harmless: true, inject: func(r *run) { r.restartSenders(syscall.SIGTERM) }},
	{name: "provider responds 503 for 10 s", times: 1, inject: (*run).failProvider},
	{name: "Redis crashes", times: 3, leavesLeases: true, inject: (*run).crashRedis},
	{name: "Postgres crashes", times: 3, leavesLeases: true, inject: func(r *run) { r.crashPostgres(time.Second) }},
	{name: "Postgres is down for 30 s", times: 1, leavesLeases: true, inject: func(r *run) { r.crashPostgres(30 * time.Second) }},
	{name: "process killed (SIGKILL)", times: 10, leavesLeases: true, inject: func(r *run) { r.restartSenders(syscall.SIGKILL) }},
}

// disconnectProvider closes the provider's connections, and refuses new ones for a while.
func (r *run) disconnectProvider() {
	requireNoError(r.t, r.provider.server.Close())
	time.Sleep(providerOutage)
	requireNoError(r.t, r.provider.listen())
}

func (r *run) failProvider() {
	r.provider.unavailable.Store(true)
	time.Sleep(providerOutage)
	r.provider.unavailable.Store(false)
}

func (r *run) restartSenders(signal syscall.Signal) {
	r.forEachSender(func(s *sender) error {
		if err := s.stop(signal); err != nil {
			return err
		}
		return s.start()
	})
}

func (r *run) crashRedis() {
	requireNoError(r.t, r.redis.Kill())
	time.Sleep(time.Second)
	requireNoError(r.t, r.redis.Restart())
}

func (r *run) crashPostgres(downtime time.Duration) {
	requireNoError(r.t, r.postgres.Immediate())
	time.Sleep(downtime)
	requireNoError(r.t, r.postgres.Restart())
}
