package crash

import (
	"errors"
	"math/rand/v2"
	"net/http"
	"strings"
	"syscall"
	"time"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const (
	ledgerResponseLost = "Postgres response lost"
	redisResponseLost  = "Redis response lost"
)

type proveFault struct {
	name   string
	inject func()
}

func (p *proof) faultKinds() []proveFault {
	return []proveFault{
		{"node killed", p.killNode},
		{"node suspended beyond its leases", p.suspendNode},
		{"all running nodes killed and Redis flushed", p.killAllAndFlush},
		{"relay killed", func() { p.killRelay(); p.startRelay() }},
		{"Postgres crashed", func() { p.RequireNoError(errors.Join(p.postgres.Immediate(), p.postgres.Restart())) }},
		{"Redis flushed", func() { p.RequireNoError(p.redis.Flush()) }},
		{ledgerResponseLost, p.loseLedgerResponse},
		{redisResponseLost, func() { p.armed[p.toRedis.DropReply(servertest.Contains("eval"), 1)] = redisResponseLost }},
		{"provider responses lost", p.loseProviderResponses},
		{"API responses lost", func() { p.lostResponses.Add(2) }},
	}
}

// rejectedToken is a device for which every push fails, so that its route falls back.
var rejectedToken = strings.Repeat("e", 64)

// baselineProviderFaults returns the simulator's permanent faults: it rejects rejectedToken, and delays other responses so
// that injected faults interrupt requests in flight.
func baselineProviderFaults() []simulate.Fault {
	return []simulate.Fault{
		{Address: rejectedToken, Kind: simulate.FaultStatus, Status: http.StatusRequestEntityTooLarge, Reason: "PayloadTooLarge"},
		{Kind: simulate.FaultDelay, Delay: 50 * time.Millisecond},
	}
}

func (p *proof) loseProviderResponses() {
	var faults []simulate.Fault
	for _, channel := range []string{"apns", "email", "webhook"} {
		for _, delivered := range []bool{true, false} {
			faults = append(faults, simulate.Fault{Channel: channel, Kind: simulate.FaultDropReply, Effect: &delivered, Times: 1})
		}
	}
	p.sim.SetFaults(append(faults, baselineProviderFaults()...))
}

func (p *proof) loseLedgerResponse() {
	steps := [...]string{"accept", "lease", "permit", "complete"}
	statement := statementOf[steps[rand.N(len(steps))]]
	p.armed[p.toLedger.DropReply(servertest.Contains(statement), 1)] = ledgerResponseLost
}

// subtractUntriggeredFaults subtracts the faults that were armed but never triggered from p.faults.
func (p *proof) subtractUntriggeredFaults() {
	for triggered, name := range p.armed {
		select {
		case <-triggered:
		default:
			p.faults[name]--
		}
	}
}

// kill kills a node. It fails the test if the node had already exited, as it does when an invariant is violated.
func (p *proof) kill(s *e2e.Server) {
	if s.Kill(); s.Cmd.ProcessState.Exited() {
		p.t.Errorf("a node ended with %s:\n%s", s.Cmd.ProcessState, s.LogTail())
	}
}

func (p *proof) killNode() {
	s := <-p.available
	p.kill(s)
	s.Start()
	p.available <- s
}

// killAllAndFlush kills every running node, flushes Redis and restarts the nodes. The ledger is then the only record
// of the requests that were in flight.
func (p *proof) killAllAndFlush() {
	var victims e2e.Cluster
	for range max(1, len(p.available)) {
		victims.Nodes = append(victims.Nodes, <-p.available)
	}
	victims.EachNode(p.kill)
	p.RequireNoError(p.redis.Flush())
	victims.EachNode((*e2e.Server).Start)
	for _, s := range victims.Nodes {
		p.available <- s
	}
}

// suspendNode suspends a node while later faults are injected. In a full run, a quarter of the suspensions outlast
// the node's permits.
func (p *proof) suspendNode() {
	length := proveLease + time.Second
	if e2e.Measured && rand.N(4) == 0 {
		length += 11 * time.Second
	}
	s := <-p.available
	p.RequireNoError(s.Cmd.Process.Signal(syscall.SIGSTOP))
	p.background.Go(func() {
		time.Sleep(length)
		if err := s.Cmd.Process.Signal(syscall.SIGCONT); err != nil {
			p.t.Error(err)
		}
		p.available <- s
	})
}
