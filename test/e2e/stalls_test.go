//go:build measure

package e2e

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
)

// stalls is how many times a process is stopped for longer than its lease, and
// lateSends the share of them, in percent, that may have a send-first message
// leave after its lease: a stop lands between the last look and the write.
const (
	stalls    = 200
	lateSends = 2
	// beside is how many messages of each order are on their way at a stop: each
	// meets some of them somewhere between lease and outcome.
	beside = 6
)

// Processes that are stopped anywhere on a message's path, for longer than its
// lease, and go on later as if nothing had been.
func TestStalls(t *testing.T) {
	t.Parallel()
	bin := buildBinary(t, "faultpoint")
	sim := startProviders(t)
	var mu sync.Mutex
	var all []notifier.Notification
	counted := 0.0
	t.Run("arena", func(t *testing.T) {
		for n := range arenas {
			t.Run(strconv.Itoa(n), func(t *testing.T) {
				t.Parallel()
				a := newArena(t, bin, sim, false)
				var ids []string
				for i := range stalls / arenas {
					ids = append(ids, a.stall(n*1000+i)...)
				}
				a.atRest()
				notes := a.notes(ids)
				a.sound()
				mu.Lock()
				defer mu.Unlock()
				all = append(all, notes...)
				for _, s := range a.nodes {
					counted += s.metric("notifier_late_outcomes_total")
				}
			})
		}
	})
	entries := sim.Effects()
	for _, b := range checkLog(entries, all) {
		t.Error(b)
	}
	late, evidence, lapsed := 0, 0, map[notifier.Order]int{}
	for i := range all {
		d := &all[i].Deliveries[0]
		for j := range d.Attempts {
			a := &d.Attempts[j]
			switch {
			case a.Late:
				evidence++
			case a.Reason == notifier.ReasonLeaseLapsed || a.Reason == notifier.ReasonWorkerLost:
				lapsed[all[i].Order]++
				if sent := sentUnder(entries, d.ID.String(), a.Fence); all[i].Order == notifier.OrderSendFirst && sent != nil && sent.Time.After(*a.FinishedAt) {
					late++
				}
			}
		}
	}
	t.Logf("%d stalls: leases and permits that lapsed %v, %d send-first messages left late, %d late answers kept", stalls, lapsed, late, evidence)
	for _, order := range []notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst} {
		if lapsed[order] < stalls/2 {
			t.Errorf("%d leases of %s lapsed over %d stops: they hardly met a message", lapsed[order], order, stalls)
		}
	}
	if late > 1 && late*100 >= lateSends*stalls { // one is chance
		t.Errorf("%d of %d stalls had a message leave after its lease, want less than %d %%", late, stalls, lateSends)
	}
	if int(counted) != evidence {
		t.Errorf("the nodes counted %v late answers, the ledger keeps %d", counted, evidence)
	}
}

// stall sends some messages of each order to one node, one shortly after the
// other, stops the node within the time that their path takes, and lets it go on
// after a lease and more.
func (a *arena) stall(n int) []string {
	a.t.Helper()
	s := a.nodes[n%len(a.nodes)]
	ids := make([]string, 2*beside)
	answered := make(chan struct{}, len(ids))
	var all sync.WaitGroup
	for i := range ids {
		all.Go(func() {
			<-time.After(time.Duration(i) * time.Millisecond)
			order := []notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst}[i%2]
			m := message{Key: fmt.Sprintf("%s-%d-%d", order, n, i), Type: string(order), Recipient: fmt.Sprintf("u_%d_%d", n, i),
				To: to(a.sim, "apns", len(ids)*n+i), Data: map[string]string{"text": "hello"}}
			id, err := a.say(m, n)
			if err != nil {
				a.t.Error(err)
			}
			ids[i] = id
			answered <- struct{}{}
		})
	}
	// From the request to the outcome it takes some milliseconds. Every other stop
	// is aimed at those after the first acceptance.
	if n%2 == 0 {
		<-answered
	}
	<-time.After(time.Duration(rand.Int64N(int64(12 * time.Millisecond))))
	if err := s.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		a.t.Fatal(err)
	}
	<-time.After(1100*time.Millisecond + time.Duration(rand.Int64N(int64(time.Second))))
	if err := s.cmd.Process.Signal(syscall.SIGCONT); err != nil {
		a.t.Fatal(err)
	}
	all.Wait()
	return ids
}

// sentUnder is the provider's request of a delivery under a fence, or nil.
func sentUnder(entries []simulate.Entry, delivery string, fence int64) *simulate.Entry {
	for i := range entries {
		if e := &entries[i]; e.Delivery == delivery && e.Fence == fence && e.MayTakeEffect {
			return e
		}
	}
	return nil
}
