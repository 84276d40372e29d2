package crash

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// pauseLoad sends messages of several types until it is stopped.
type pauseLoad struct {
	server *e2e.Server
	sim    *simulate.Server
	stop   chan struct{}
	ended  sync.WaitGroup

	mu   sync.Mutex
	ids  map[string][]string
	errs []error
}

func startPauseLoad(s *e2e.Server, sim *simulate.Server, types ...string) *pauseLoad {
	l := &pauseLoad{server: s, sim: sim, stop: make(chan struct{}), ids: map[string][]string{}}
	channels := [...]string{"apns", "email", "webhook"}
	for i, typ := range types {
		l.ended.Go(func() {
			tick := time.NewTicker(15 * time.Millisecond)
			defer tick.Stop()
			for n := 0; ; n++ {
				select {
				case <-tick.C:
				case <-l.stop:
					return
				}
				l.send(e2e.Message{Key: fmt.Sprintf("%s-%d", typ, n), Type: typ, Recipient: fmt.Sprintf("%s_%d", typ, n),
					To: e2e.AddressesFor(sim, channels[n%len(channels)], i*100_000+n), Data: map[string]string{"text": "under load"}})
			}
		})
	}
	return l
}

func (l *pauseLoad) send(m e2e.Message) {
	id, err := l.server.Send(m)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.errs = append(l.errs, err)
		return
	}
	l.ids[m.Type] = append(l.ids[m.Type], id)
}

func (l *pauseLoad) count(typ string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.ids[typ])
}

// awaitAccepted waits until the accepted count of each type has grown by more.
func (l *pauseLoad) awaitAccepted(t *testing.T, more int, types ...string) {
	t.Helper()
	want := map[string]int{}
	for _, typ := range types {
		want[typ] = l.count(typ) + more
	}
	for _, typ := range types {
		testkit.Eventually(t, fmt.Sprintf("%d more of %s are accepted", more, typ), func() bool { return l.count(typ) >= want[typ] })
	}
}

// Paused claim_first and send_first types send nothing until they are resumed, even under load and after a kill.
func TestPause_UnderLoadKilledAndResumed(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	sim.SetFaults([]simulate.Fault{{Kind: simulate.FaultDelay, Delay: 10 * time.Millisecond}})
	dir := e2e.WriteInstallation(t, sim, 4, map[string]string{
		"claim": e2e.QuickPolicy(notifier.OrderClaimFirst, 0),
		"send":  e2e.QuickPolicy(notifier.OrderSendFirst, 0),
		"brief": strings.Replace(e2e.QuickPolicy(notifier.OrderClaimFirst, 0), "expires_after: 1h", "expires_after: 2s", 1),
		"open":  e2e.QuickPolicy(notifier.OrderSendFirst, 0),
	})
	testkit.Binary(t) // build the binary now, so that the load does not run during the build
	s := e2e.NewServer(t, testkit.Binary(t, "faultpoint"), dir)
	s.Start()
	held := []string{"claim", "send", "brief"}
	load := startPauseLoad(s, sim, append(held, "open")...)
	load.awaitAccepted(t, 10, append(held, "open")...)

	var ids []string
	const more = 20
	before := map[string]int{}
	for _, typ := range held {
		out := e2e.CLIFor(t, s).MustRun("pause", "-type", typ, "-why", "a test")
		ids = append(ids, strings.Fields(out)[0])
	}
	(&e2e.Cluster{Nodes: []*e2e.Server{s}}).AwaitPauses(t, len(held))
	for _, typ := range held {
		before[typ] = load.count(typ)
	}
	load.awaitAccepted(t, more, append(held, "open")...)
	s.Kill()
	s.Start()
	load.awaitAccepted(t, more, append(held, "open")...)
	if out := e2e.CLIFor(t, s).MustRun("pauses"); strings.Count(out, "\n") != len(held) || !strings.Contains(out, ids[0]+"  type claim") {
		t.Errorf("after the restart the pauses are\n%s\nwant %v", out, ids)
	}
	close(load.stop)
	load.ended.Wait()
	for _, err := range load.errs {
		t.Error(err)
	}
	notes := s.AwaitFinished(append(load.ids["open"], load.ids["brief"]...))
	if waiting := checkPausesHeld(t, s, sim.Effects(), load, before); waiting < 2*2*more {
		t.Errorf("%d deliveries wait, want at least those of claim and send that came since the pause", waiting)
	}

	for _, id := range ids {
		e2e.CLIFor(t, s).MustRun("resume", id, "-why", "all is well")
	}
	notes = append(notes, s.AwaitFinished(append(load.ids["claim"], load.ids["send"]...))...)
	ended := map[string]int{}
	for i := range notes {
		ended[notes[i].Type+" "+string(notes[i].State)]++
	}
	for _, typ := range []string{"claim", "send", "open"} {
		if got, want := ended[typ+" sent"], load.count(typ); got != want {
			t.Errorf("%d of %d of %s are sent: %v", got, want, typ, ended)
		}
	}
	if got, waited := ended["brief expired"], load.count("brief")-before["brief"]; got < waited {
		t.Errorf("%d of brief expired, want the %d that came after the pause: %v", got, waited, ended)
	}
	s.KillAndCheckInvariants(sim.Effects(), notes)
	t.Logf("%v", ended)
}

// checkPausesHeld checks that no message accepted after its type was paused reached a provider, and
// that pending deliveries have the reason "paused". It returns the number pending. before holds
// each type's accepted count when the pause took effect.
func checkPausesHeld(t *testing.T, s *e2e.Server, entries []simulate.Entry, load *pauseLoad, before map[string]int) (waiting int) {
	t.Helper()
	held := map[string]string{}
	for typ, first := range before {
		for i, id := range load.ids[typ] {
			n, ok := s.GetNotification(id)
			if !ok {
				t.Fatalf("cannot read %s", id)
			}
			for _, d := range n.Deliveries {
				if i > first { // one send may have been in flight when they were counted
					held[d.ID.String()] = typ
				}
				if d.State == notifier.StatePending {
					waiting++
					if d.Reason != notifier.ReasonPaused {
						t.Errorf("%s of %s waits as %s, want paused", d.ID, typ, d.Reason)
					}
				}
			}
		}
	}
	for _, e := range entries {
		if typ, ok := held[e.Delivery]; ok {
			t.Errorf("a request of %s was made while it was paused", typ)
		}
	}
	return waiting
}
