package crash

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// An installation takes a backup, and keeps working while its nodes are killed at every fault point. It is then
// restored, the application submits the whole gap again, and the operator resumes. That happens twice.
//
// No claim_first message arrives twice, nobody gets a message after a refusal or a cancellation, no erased address
// returns, and a message is lost only if a kill may have followed its permit.
func TestJournal_RestoreForgetsNothing(t *testing.T) {
	t.Parallel()
	layouts := e2e.SampleOrAll([]journalLayout{withSQLite}, []journalLayout{withSQLite, withPostgres, withRedisCluster, withFailover})
	for i, layout := range layouts {
		for run := range e2e.ByScale(1, 5) {
			seed := uint64(run*len(layouts) + i)
			t.Run(fmt.Sprintf("%s/seed %d", layout, seed), func(t *testing.T) {
				t.Parallel()
				h := &history{journalSite: newJournalSite(t, layout), random: rand.New(rand.NewPCG(seed, 0))}
				points := h.shuffleFaultPoints()
				if !e2e.RunsEveryCell() || layout == withRedisCluster || layout == withFailover {
					points = points[:4]
				}
				if layout == withFailover { // it has only one standby
					h.playRound(points)
					return
				}
				h.playRound(points[:len(points)/2])
				h.awaitNewPosition()
				h.playRound(points[len(points)/2:])
			})
		}
	}
}

// history is a random series of requests, with what each recipient may get.
type history struct {
	*journalSite
	random *rand.Rand
	all    []*request
	// gap holds the requests that were first submitted after the backup.
	gap []*request
	// kills counts the times that nodes were killed.
	kills int
}

// request is a message to a recipient who gets no other.
type request struct {
	e2e.Message
	// id is from the latest submission.
	id string
	// stoppedBy is the command that was acknowledged before the message could be sent, or "".
	stoppedBy string
	// nearKill is true if the message may have been in flight when a node was killed.
	nearKill bool
	// killsBefore is history.kills at its first submission.
	killsBefore int
}

func (h *history) shuffleFaultPoints() (points []string) {
	for stage := range strings.FieldsSeq("accept lease admit claim route caps permit call complete tombstone advance") {
		points = append(points, stage+".before", stage+".after")
	}
	h.random.Shuffle(len(points), func(i, j int) { points[i], points[j] = points[j], points[i] })
	return points
}

func (h *history) playRound(faultPoints []string) {
	h.t.Helper()
	// The backup has finished messages, unsent ones that are sent in the gap, and unsent ones that stay so.
	h.awaitRequests(h.submitRequests(h.newRequests(4)))
	holdHeld := h.PauseType(h.t, "held")
	holds := []string{h.PauseType(h.t, "once"), h.PauseType(h.t, "again"), h.PauseType(h.t, "routed")}
	h.AwaitPauses(h.t, 1+len(holds))
	waiting := h.submitRequests(h.newRequests(9))
	held := h.submitRequests(h.newRequests(8, "held"))
	h.backUp()
	h.gap = nil

	for _, id := range holds {
		h.ResumePause(h.t, id)
	}
	h.awaitRequests(waiting)
	h.awaitRequests(h.submitRequests(h.newRequests(9)))
	held = append(held, h.submitRequests(h.newRequests(8, "held"))...)
	for i, r := range held {
		h.stopRequest(r, i)
	}
	for _, point := range faultPoints {
		h.killAt(point)
	}

	pause := h.restore()
	if !strings.Contains(pause.Report, "Submit them again") {
		h.t.Errorf("got the report %q, want one that covers the gap", pause.Report)
	}
	h.resubmitGap()
	h.ResumePause(h.t, pause.ID)
	h.ResumePause(h.t, holdHeld)
	h.AwaitPauses(h.t, 0) // the journal has ended the backup's other pauses
	h.checkRequests()
}

// awaitNewPosition waits until a Postgres ledger's position has passed the last resume. A node that was killed during the
// pause has lost its records, which the report for an earlier position would name.
func (h *history) awaitNewPosition() {
	h.t.Helper()
	if h.layout == withSQLite {
		return
	}
	testkit.Eventually(h.t, "the changes are journaled", func() bool { return e2e.QueryNumber(h.t, h.Database, `SELECT count(*) FROM unjournaled`) == 0 })
	now := time.Now().UnixMicro()
	testkit.Eventually(h.t, "the position advances", func() bool { return e2e.QueryNumber(h.t, h.Database, `SELECT position FROM journal_state`) > now })
}

// newRequests returns n requests of the given types, or else of any that is not held.
func (h *history) newRequests(n int, types ...string) (added []*request) {
	if len(types) == 0 {
		types = []string{"once", "again", "routed"}
	}
	for range n {
		number, typ := len(h.all)+1, types[h.random.IntN(len(types))]
		r := &request{Message: e2e.MessageTo(h.sim, typ, "webhook", number), killsBefore: h.kills}
		if typ == "routed" {
			r.To = e2e.AddressesFor(h.sim, "apns", number)
			r.To["email"] = e2e.AddressesFor(h.sim, "email", number)["email"]
		}
		h.all = append(h.all, r)
		added = append(added, r)
	}
	h.gap = append(h.gap, added...)
	h.killTokens()
	return added
}

// killTokens makes every other routed message fall back to email.
func (h *history) killTokens() {
	var faults []simulate.Fault
	for number := 2; number <= len(h.all); number += 2 {
		faults = append(faults, simulate.Fault{Address: e2e.AddressOf(h.sim, "apns", number), Kind: simulate.FaultDeadToken})
	}
	h.sim.SetFaults(faults)
}

func (h *history) submitRequests(requests []*request) []*request {
	h.t.Helper()
	for _, r := range requests {
		r.id = h.Nodes[h.random.IntN(len(h.Nodes))].MustSend(r.Message, false)
	}
	return requests
}

func (h *history) awaitRequests(requests []*request) []notifier.Notification {
	h.t.Helper()
	var ids []string
	for _, r := range requests {
		ids = append(ids, r.id)
	}
	return h.Nodes[0].AwaitFinished(ids)
}

// stopRequest applies choice number i to a held request. Some requests are left alone.
func (h *history) stopRequest(r *request, i int) {
	h.t.Helper()
	choices := [][]string{
		{"cancel", "-key", r.Key},
		{"cancel", "-recipient", r.Recipient, "-yes"},
		{"suppress", "-address", r.Address(), "-cause", "unsubscribe"},
		{"suppress", "-recipient", r.Recipient},
		{"forget", "-recipient", r.Recipient, "-yes"},
	}
	if i %= 8; i < len(choices) {
		h.Nodes[h.random.IntN(len(h.Nodes))].WantCommand(h.t, 0, "", choices[i]...)
		r.stoppedBy = choices[i][0]
	}
}

// killAt kills a node when a message reaches a fault point, while two others are submitted. It restarts the node.
func (h *history) killAt(point string) {
	h.t.Helper()
	requests := h.newRequests(2)
	switch stage, _, _ := strings.Cut(point, "."); stage {
	case "route", "advance":
		requests = append(requests, h.newRequests(2-len(h.all)%2, "routed")...) // the last one falls back
	case "permit":
		requests = append(requests, h.newRequests(1, "once")...)
	default:
		requests = append(requests, h.newRequests(1, "once", "once", "again")...)
		requests[2].Entity, requests[2].Version = "order-1", 1 // only an update has the stage "admit"
	}
	key := requests[len(requests)-1].Key
	if point == "lease.before" || strings.HasPrefix(point, "advance.") {
		key = "any" // these steps have no single delivery
	}
	fault := filepath.Join(h.faults, key+"."+point)
	h.RequireNoError(os.WriteFile(fault, []byte("kill"), 0o600))
	var posts sync.WaitGroup
	for _, r := range requests {
		r.nearKill = true
		node := h.Nodes[h.random.IntN(len(h.Nodes))]
		posts.Go(func() { _, _, _ = node.Post(r.Message) }) // each is retried below
	}
	posts.Wait()
	var dead int
	testkit.Eventually(h.t, "a node dies at "+point, func() bool {
		dead = slices.IndexFunc(h.Nodes, hasExited)
		return dead >= 0
	})
	h.kills++
	h.Nodes[dead].Start()
	h.submitRequests(requests)
}

// resubmitGap submits the gap in random order, and some earlier requests with it. It may kill a node halfway.
func (h *history) resubmitGap() {
	h.t.Helper()
	again := append(slices.Clone(h.gap), h.all[:4]...)
	h.random.Shuffle(len(again), func(i, j int) { again[i], again[j] = again[j], again[i] })
	h.submitRequests(again[:len(again)/2])
	if h.random.IntN(2) == 0 {
		node := h.Nodes[h.random.IntN(len(h.Nodes))]
		node.Kill()
		h.kills++
		node.Start()
	}
	h.submitRequests(again[len(again)/2:])
}

// checkRequests judges every request so far by the providers' log.
func (h *history) checkRequests() {
	h.t.Helper()
	for i, n := range h.awaitRequests(h.all) {
		r := h.all[i]
		least, most := 1, 1
		switch {
		case r.stoppedBy != "":
			least, most = 0, 0
		case r.nearKill && n.Order == notifier.OrderSendFirst:
			most = 2 + h.kills - r.killsBefore // each kill can interrupt it, and the restore can lose its result
		case r.nearKill && slices.ContainsFunc(n.Deliveries, func(d notifier.DeliveryState) bool { return d.State == notifier.StateUnknown }):
			least = 0
		}
		if got := h.countCopies(r.Message); got < least || got > most {
			h.t.Errorf("%s arrived %d times, want %d to %d; it was stopped by %q, and has the deliveries %+v", r.Key, got, least, most, r.stoppedBy, n.Deliveries)
		}
		if r.stoppedBy == "forget" && strings.Contains(h.run("list", "-address", r.Address(), "-json"), r.id) {
			h.t.Errorf("the erased address of %s has returned", r.Key)
		}
	}
	if h.layout != withSQLite {
		h.CheckLedger()
	}
}
