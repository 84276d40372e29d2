//go:build measure

package crash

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
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// stalls is how many times the test suspends a node beyond its lease. lateSends is the tolerated percentage of stalls
// in which a send_first request starts after its lease, because the node stopped between its last lease check and the
// write.
const (
	stalls    = 200
	lateSends = 2
	// messagesPerStall is the number of messages of each order that are in progress at a suspension.
	messagesPerStall = 6
)

// Nodes are suspended beyond their leases at random points of a delivery, and then continue.
func TestStalls(t *testing.T) {
	t.Parallel()
	bin := testkit.Binary(t, "faultpoint")
	sim := e2e.StartProviders(t)
	var mu sync.Mutex
	var all []notifier.Notification
	counted := 0.0
	t.Run("arena", func(t *testing.T) {
		for n := range arenas() {
			t.Run(strconv.Itoa(n), func(t *testing.T) {
				t.Parallel()
				a := newArena(t, bin, sim, false)
				var ids []string
				for i := range stalls / arenas() {
					ids = append(ids, a.stallNode(n*1000+i)...)
				}
				a.AwaitAllFinished()
				notes := a.ReadNotifications(ids)
				a.CheckLedger()
				mu.Lock()
				defer mu.Unlock()
				all = append(all, notes...)
				for _, s := range a.Nodes {
					counted += s.Metric("notifier_late_outcomes_total")
				}
			})
		}
	})
	entries := sim.Effects()
	for _, b := range e2e.CheckLog(entries, all) {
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
				if sent := findRequest(entries, d.ID.String(), a.Fence); all[i].Order == notifier.OrderSendFirst && sent != nil && sent.Time.After(*a.FinishedAt) {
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
	if late > 1 && late*100 >= lateSends*stalls { // a single case is within chance
		t.Errorf("%d of %d stalls had a message leave after its lease, want less than %d %%", late, stalls, lateSends)
	}
	if int(counted) != evidence {
		t.Errorf("the nodes counted %v late answers, the ledger keeps %d", counted, evidence)
	}
}

// stallNode sends messages of both orders to one node in quick succession, suspends the node while it
// processes them, and continues it after more than a lease.
func (a *arena) stallNode(n int) []string {
	a.t.Helper()
	s := a.Nodes[n%len(a.Nodes)]
	ids := make([]string, 2*messagesPerStall)
	answered := make(chan struct{}, len(ids))
	var all sync.WaitGroup
	for i := range ids {
		all.Go(func() {
			<-time.After(time.Duration(i) * time.Millisecond)
			order := []notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst}[i%2]
			m := e2e.Message{Key: fmt.Sprintf("%s-%d-%d", order, n, i), Type: string(order), Recipient: fmt.Sprintf("u_%d_%d", n, i),
				To: e2e.AddressesFor(a.sim, "apns", len(ids)*n+i), Data: map[string]string{"text": "hello"}}
			id, err := a.sendWithFailover(m, n)
			if err != nil {
				a.t.Error(err)
			}
			ids[i] = id
			answered <- struct{}{}
		})
	}
	// A delivery takes only a few milliseconds. To hit its later steps too, wait for the first acceptance before
	// every second suspension.
	if n%2 == 0 {
		<-answered
	}
	<-time.After(time.Duration(rand.Int64N(int64(12 * time.Millisecond))))
	if err := s.Cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		a.t.Fatal(err)
	}
	<-time.After(1100*time.Millisecond + time.Duration(rand.Int64N(int64(time.Second))))
	if err := s.Cmd.Process.Signal(syscall.SIGCONT); err != nil {
		a.t.Fatal(err)
	}
	all.Wait()
	return ids
}

func findRequest(entries []simulate.Entry, delivery string, fence int64) *simulate.Entry {
	for i := range entries {
		if e := &entries[i]; e.Delivery == delivery && e.Fence == fence && e.MayTakeEffect {
			return e
		}
	}
	return nil
}
