package crash

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/procstate"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// These golden files hold the expected results of the crash matrix (one process) and the chaos matrix (several
// nodes).
const (
	crashTable = "testdata/crash.txt"
	chaosTable = "testdata/chaos.txt"
)

// arenas returns the number of cells that run concurrently, each on its own cluster. Cells with a Redis failover
// share one additional cluster.
func arenas() int { return e2e.SampleOrAll(1, 4) }

// chaosSample maps the faults of "make test" to the order and step at which they are injected. It must kill a node
// under each order.
var chaosSample = map[string]string{
	chaosKilledBefore:   "send_first tombstone",
	chaosKilledAfter:    "claim_first call",
	chaosPostgresLost:   "claim_first permit",
	chaosRedisFlushed:   "claim_first caps",
	chaosPostgresKilled: "send_first accept",
}

// TestChaosMatrix injects every fault at every step of both orders on a real cluster, and checks the provider's log.
func TestChaosMatrix(t *testing.T) {
	t.Parallel()
	bin := testkit.Binary(t, "faultpoint")
	sim := e2e.StartProviders(t)
	cells := chaosCells()
	got := make([]string, len(cells))
	setChaosProviderFaults(sim, cells)
	plain, failover := make(chan int, len(cells)), make(chan int, len(cells))
	for i := range cells {
		switch {
		case cells[i].none != "":
			got[i] = cells[i].String()
		case !e2e.RunsEveryCell() && chaosSample[cells[i].fault] != fmt.Sprint(cells[i].order, " ", cells[i].step):
		case cells[i].fault == chaosRedisFailover:
			failover <- i
		default:
			plain <- i
		}
	}
	wantCells := e2e.SampleOrAll(len(chaosSample), len(chaosFaults))
	if n := len(plain) + len(failover); n < wantCells {
		t.Fatalf("%d cells for %d faults: chaosSample needs a possible cell for each fault", n, wantCells)
	}
	close(plain)
	close(failover)
	t.Run("arena", func(t *testing.T) {
		for n := range arenas() + 1 {
			from := plain
			if n == arenas() {
				from = failover
			}
			t.Run(fmt.Sprint(n), func(t *testing.T) {
				t.Parallel()
				var a *arena
				for i := range from {
					if a == nil {
						faults := t.TempDir()
						a = newArena(t, bin, sim, n == arenas(), "NOTIFIER_FAULT_DIR="+faults)
						a.faults = faults
					}
					c := &cells[i]
					played := a.runCell(c, i)
					if got[i] = played.String(); got[i] != c.String() {
						t.Errorf("the result differs from the matrix:\n got %s\nwant %s", got[i], c)
					}
				}
				if a != nil {
					a.CheckLedger()
				}
			})
		}
	})
	compareTable(t, chaosTable, "order step fault → effects, lost, repeated; state\n"+strings.Join(got, "\n")+"\n")
}

// optionalSteps run only for versioned or routed notifications.
var optionalSteps = [...]string{"admit", "route", "advance"}

// No process or ledger failure at an optional step loses or duplicates a message.
func TestNodes_ChaosAtOptionalSteps(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	bin := testkit.Binary(t, "faultpoint")
	faults := e2e.ByScale([]string{chaosKilledAfter}, []string{chaosKilledBefore, chaosKilledAfter, chaosPaused, chaosPostgresKilled})
	for _, order := range e2e.ByScale(e2e.BothOrders[:1], e2e.BothOrders[:]) {
		t.Run(string(order), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			a := newArena(t, bin, e2e.StartProviders(t), false, "NOTIFIER_FAULT_DIR="+dir)
			a.faults = dir
			for i, step := range optionalSteps {
				if step == "route" && order == notifier.OrderSendFirst {
					continue // only claim_first has this step
				}
				for j, fault := range faults {
					want := &chaosCell{order: order, step: step, fault: fault, effects: 1, state: notifier.StateSent}
					if got := a.runCell(want, i*len(faults)+j); *got != *want {
						t.Errorf("got %s\nwant %s", got, want)
					}
				}
			}
			a.CheckLedger()
		})
	}
}

// compareTable compares the observed results with a golden file, which also detects rows that no longer run. In a
// sample, the rows that did not run are empty and are not compared.
func compareTable(t *testing.T, name, table string) {
	t.Helper()
	t.Logf("\n%s", table)
	name = filepath.FromSlash(name)
	if *e2e.Update {
		if err := os.WriteFile(name, []byte(table), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	wantRows, gotRows := strings.Split(string(want), "\n"), strings.Split(table, "\n")
	for i := range min(len(wantRows), len(gotRows)) {
		if gotRows[i] == "" && !e2e.RunsEveryCell() {
			wantRows[i] = ""
		}
	}
	if diff := cmp.Diff(wantRows, gotRows); diff != "" {
		t.Errorf("%s differs from the results (run with -update):\n%s", name, diff)
	}
}

// setChaosProviderFaults configures the simulator to drop the first response in chaosProviderLost cells. In
// chaosCommitLost cells it returns a 429, which causes the requeue whose commit reply the cell loses.
func setChaosProviderFaults(sim *simulate.Server, cells []chaosCell) {
	var faults []simulate.Fault
	for i := range cells {
		m := e2e.Message{To: e2e.AddressesFor(sim, "apns", i)}
		f := simulate.Fault{Channel: "apns", Address: m.Address(), Times: 1}
		switch cells[i].fault {
		case chaosProviderLost:
			f.Kind = simulate.FaultDropReply
		case chaosCommitLost:
			f.Kind, f.Status, f.Reason = simulate.FaultStatus, http.StatusTooManyRequests, "TooManyRequests"
		default:
			continue
		}
		faults = append(faults, f)
	}
	sim.SetFaults(faults)
}

// runCell injects the cell's fault and returns the observed row.
func (a *arena) runCell(c *chaosCell, n int) *chaosCell {
	t := a.t
	typ := string(c.order)
	if holdsDelivery(c.fault) {
		typ += "_long"
	}
	m := e2e.Message{Key: fmt.Sprintf("%s-%s-%d", c.order, c.step, n), Type: typ, Recipient: fmt.Sprintf("u_%d", n),
		To: e2e.AddressesFor(a.sim, "apns", n), Data: map[string]string{"text": "hello"}}
	switch c.step {
	case "admit":
		m.Entity, m.Version = "order-1", 1
	case "route", "advance":
		m.Type = string(c.order) + "_routed"
		a.sim.SetFaults([]simulate.Fault{{Address: m.Address(), Kind: simulate.FaultDeadToken}})
		maps.Copy(m.To, e2e.AddressesFor(a.sim, "email", n))
	}
	began := time.Now()
	id := a.sendWithFault(c, m, n)
	note := a.awaitNotificationFinished(id)
	if s := a.suspendedNode(); s != nil {
		a.resumeNode(s)
		note = a.awaitNotificationFinished(id) // include the resumed node's late result
	}
	a.restartDeadNodes()
	entries := e2e.EffectsOf(a.sim, m.Addresses())
	for _, b := range e2e.CheckLog(entries, []notifier.Notification{note}) {
		t.Errorf("%s: %s", c, b)
	}
	got := &chaosCell{order: c.order, step: c.step, fault: c.fault, state: note.Deliveries[len(note.Deliveries)-1].State, effects: e2e.CountEffects(entries)}
	if took := time.Since(began); took > 10*time.Second {
		t.Logf("%s took %s", c, took.Round(time.Second))
	}
	return got
}

// holdsDelivery reports whether the test blocks the delivery at its step while it injects the fault. The delivery's
// lease must outlast that wait.
func holdsDelivery(fault string) bool {
	switch fault {
	case chaosRedisFlushed, chaosRedisEmpty, chaosRedisFailover, chaosPostgresKilled:
		return true
	}
	return false
}

// sendWithFault sends the message, injects the cell's fault at its step, and returns the notification's ID.
func (a *arena) sendWithFault(c *chaosCell, m e2e.Message, n int) string {
	t := a.t
	var lost <-chan struct{}
	var armed string
	switch {
	case c.fault == chaosKilledBefore:
		armed = a.armFault(m.Key, c.step+".before", "kill")
	case c.fault == chaosKilledAfter:
		armed = a.armFault(m.Key, c.step+".after", "kill")
	case c.fault == chaosPaused:
		armed = a.armFault(m.Key, c.step+".before", "stop")
		a.stopping = armed
	case c.fault == chaosPostgresLost:
		lost = a.toLedger.DropReply(servertest.Contains(statementOf[c.step]), 1)
	case c.fault == chaosCommitLost:
		// Requeueing a throttled attempt is a transaction with an explicit commit.
		lost = a.toLedger.DropReply(servertest.Contains("commit\x00"), 1)
	case c.fault == chaosRedisLost && c.step == "caps":
		lost = a.toRedis.DropReply(servertest.Contains("/cap/"), 1)
	case c.fault == chaosRedisLost:
		lost = a.toRedis.DropReply(servertest.Contains(claimKeyHash(m)), claimCallNumber(c))
	case holdsDelivery(c.fault):
		armed = a.armFault(m.Key, c.step+".before", "hold")
		if c.fault == chaosRedisFailover {
			if err := a.pair.HoldReplica(); err != nil {
				t.Fatal(err)
			}
		}
	}
	answered := make(chan error, 1)
	var id string
	go func() {
		var err error
		id, err = a.sendWithFailover(m, n)
		answered <- err
	}()
	if armed != "" {
		a.awaitFault(armed)
	}
	switch c.fault {
	case chaosKilledBefore, chaosKilledAfter:
		a.awaitNodeDeath()
		a.restartDeadNodes()
	case chaosRedisFlushed:
		_ = a.redis.Flush()
	case chaosRedisEmpty:
		_, _ = a.redis.Kill(), a.redis.RestartEmpty()
	case chaosRedisFailover:
		_ = a.pair.KillPrimary()
		if err := a.pair.WaitPromoted(t.Context()); err != nil {
			t.Fatal(err)
		}
	case chaosPostgresKilled:
		_, _ = a.postgres.Immediate(), a.postgres.Restart()
	}
	if holdsDelivery(c.fault) {
		a.releaseFault(armed)
	}
	if err := <-answered; err != nil {
		t.Fatal(err)
	}
	if lost != nil {
		select {
		case <-lost:
		case <-time.After(testkit.Timeout):
			t.Fatalf("%s: no reply was lost", c)
		}
	}
	if c.fault == chaosRedisFailover {
		if err := a.pair.Rejoin(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	return id
}

// claimKeyHash returns the hash in the Redis key of a message's claim.
func claimKeyHash(m e2e.Message) string {
	sum := sha256.Sum256([]byte(notifier.EffectKey("default", m.Key, notifier.ChannelAPNs, m.Address())))
	return base64.RawURLEncoding.EncodeToString(sum[:15])
}

// statementOf maps each step to text that occurs only in its SQL statement.
var statementOf = map[string]string{
	"accept":   "INSERT INTO idem",
	"lease":    "SET status = 1",
	"permit":   "SET status = 2",
	"complete": "s.attempt_reason",
}

// claimCallNumber returns the position of the cell's step among the Redis calls on the claim, counted from 1.
func claimCallNumber(c *chaosCell) int {
	switch {
	case c.step == "claim":
		return 1
	case c.step == "permit", c.order == notifier.OrderSendFirst:
		return 2
	}
	return 3
}

func (a *arena) suspendedNode() *e2e.Server {
	for _, s := range a.Nodes {
		if procstate.IsStopped(s.Cmd.Process.Pid) {
			return s
		}
	}
	return nil
}
