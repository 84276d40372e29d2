//go:build measure

// Package compare counts the messages that each kind of fault duplicates or loses, in notifier and in a sender that is
// built on the River job queue. Run it with "make compare". The results are in docs/development/benchmarks.md.
package compare

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

var runs = flag.Int("compare.runs", 1, "the number of runs, each with new servers")

const (
	// faultInterval is the minimum time under load before and after each fault.
	faultInterval = 4 * time.Second
	// drainTimeout is longer than notifier's lease, and than River's delay before it rescues a job.
	drainTimeout = 5 * time.Minute
	// shortDrain is the time for a backlog to drain after a fault that can leave messages waiting for a lease.
	shortDrain = 10 * time.Second
)

func TestMain(m *testing.M) {
	defer testkit.RemoveBinaries()
	defer servertest.StopShared()
	m.Run()
}

// TestCompare gives every sender the same steady load, and the same faults at the same moments. It counts at the
// provider, and charges each message to the fault during which it was submitted. It fails only if notifier breaks a
// guarantee, or if a fault that should be harmless costs notifier a message. If NOTIFIER_PREVIOUS names the binary
// of another release, that release runs too.
func TestCompare(t *testing.T) {
	if *runs < 1 {
		t.Fatalf("invalid number of runs %d: must be at least 1", *runs)
	}
	river := buildRiver(t)
	var all report
	for i := range *runs {
		t.Run(fmt.Sprint("run ", i+1), func(t *testing.T) {
			r := newRun(t, river)
			for _, f := range faults {
				r.sendThrough(f)
			}
			r.drain()
			for _, f := range faults {
				for _, s := range r.senders {
					c := r.provider.costOf(f.name, s)
					checkCost(t, f, s, c)
					all.add(f, s.name, c)
				}
			}
		})
		t.Logf("the lowest and highest figures after %d of %d runs:\n%s", i+1, *runs, &all)
	}
}

func checkCost(t *testing.T, f fault, s *sender, c cost) {
	if c.accepted == 0 {
		t.Errorf("%s: %s accepted no message", f.name, s.name)
	}
	if s.order == "" {
		return
	}
	if c.lost > 0 && (f.harmless || s.order == notifier.OrderSendFirst) {
		t.Errorf("%s: %s lost %d messages", f.name, s.name, c.lost)
	}
	if c.duplicates > 0 && (f.harmless || s.order == notifier.OrderClaimFirst) {
		t.Errorf("%s: %s sent %d duplicates", f.name, s.name, c.duplicates)
	}
}

// A run is one set of senders, with the stores and the provider that they share.
type run struct {
	t        *testing.T
	postgres *servertest.Postgres
	redis    *servertest.Redis
	provider *provider
	senders  []*sender
}

func newRun(t *testing.T, river string) *run {
	r := &run{t: t, postgres: servertest.NewPostgres(t), redis: servertest.NewRedis(t), provider: newProvider(t)}
	add := func(order notifier.Order, rival *sender) {
		r.senders = append(r.senders, r.newNodes(order, testkit.Binary(t), "")...)
		if previous := os.Getenv("NOTIFIER_PREVIOUS"); previous != "" {
			r.senders = append(r.senders, r.newNodes(order, previous, ", previous release")...)
		}
		r.senders = append(r.senders, rival)
	}
	add(notifier.OrderSendFirst, r.newRiverSender("River, retries", river))
	add(notifier.OrderClaimFirst, r.newRiverSender("River, one attempt", river, "-attempts", "1"))
	r.forEachSender((*sender).start)
	return r
}

// forEachSender calls do for all senders at once, and ends the run if any call fails.
func (r *run) forEachSender(do func(*sender) error) {
	var calls sync.WaitGroup
	for _, s := range r.senders {
		calls.Go(func() {
			if err := do(s); err != nil {
				r.t.Errorf("%s: %v", s.name, err)
			}
		})
	}
	calls.Wait()
	if r.t.Failed() {
		r.t.FailNow()
	}
}

// sendThrough injects a fault under load, and then lets the senders catch up.
func (r *run) sendThrough(f fault) {
	r.t.Logf("%d × %s", f.times, f.name)
	stopLoad := r.startLoad(f.name)
	defer stopLoad()
	for range f.times {
		time.Sleep(faultInterval + rand.N(time.Second))
		f.inject(r)
	}
	time.Sleep(faultInterval)
	stopLoad()
	if f.leavesLeases {
		testkit.Within(shortDrain, r.isDrained)
	} else {
		r.drain()
	}
}

// drain waits until every message is finished, so that one that has not arrived is lost rather than late.
func (r *run) drain() {
	for deadline := time.Now().Add(drainTimeout); !r.isDrained(); time.Sleep(time.Second) {
		if time.Now().After(deadline) {
			r.t.Fatalf("messages are still unfinished after %s", drainTimeout)
		}
	}
}

func (r *run) isDrained() bool {
	return !slices.ContainsFunc(r.senders, func(s *sender) bool {
		unfinished, err := s.hasUnfinished()
		if err != nil {
			r.t.Logf("%s: %v", s.name, err) // it may still be reconnecting
		}
		return unfinished || err != nil
	})
}

func requireNoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
