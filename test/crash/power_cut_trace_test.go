package crash

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

const (
	tracedLedger = "notifier.db"
	tracedWAL    = tracedLedger + "-wal"
)

// A powerTrace is the recording of a node's life, from the ledger's creation to the shutdown. A position is a number
// of finished disk operations, so a cut at a position follows every response and provider request at that position.
type powerTrace struct {
	t    *testing.T
	disk *syncRecorder
	node *inProcessNode

	mu       sync.Mutex
	requests []tracedRequest
	// arrivals has the positions of the provider's requests, by key.
	arrivals map[string][]int
	// moments has the positions at which the power can be cut.
	moments map[cutMoment][]int
}

// A tracedRequest is a successful API request.
type tracedRequest struct {
	kind tracedKind
	// key is a notification's idempotency key and recipient, an opt-out's recipient, or a pause's type.
	key, body string
	// began and acknowledged are positions.
	began, acknowledged int
}

type tracedKind string

const (
	tracedSend      tracedKind = "notification"
	tracedScheduled tracedKind = "scheduled notification"
	tracedCancel    tracedKind = "cancellation"
	tracedOptOut    tracedKind = "opt-out"
	tracedPause     tracedKind = "pause"
)

// A cutMoment is a kind of position. Each kind gets its share of the cuts, however rare it is.
type cutMoment string

// On a busy node, the next commit or checkpoint soon covers a missing sync. At these moments, nothing else can.
const (
	afterLonePermit     cutMoment = "after a claim_first request from an idle node"
	afterLoneCheckpoint cutMoment = "after the log's reuse on an idle node"
)

// recordPowerTrace must run in a synctest bubble, whose Wait shows when the node is idle.
func recordPowerTrace(t *testing.T, busyRounds int) *powerTrace {
	p := &powerTrace{t: t, disk: registerSyncRecorder(t), arrivals: map[string][]int{}, moments: map[cutMoment][]int{}}
	path := filepath.Join(t.TempDir(), tracedLedger)
	ledger, err := sqlite.Open(t.Context(), path, sqlite.WithVFS(p.disk.name))
	if err != nil {
		t.Fatal(err)
	}
	defer ledger.Close()
	created := p.disk.position()
	p.node = startInProcess(t, ledger, p.recordArrival)
	p.runLonePermits()
	p.runLoneCheckpoint()
	p.runBusyClients(busyRounds)
	p.node.stop()
	stopped := p.disk.position()
	if err := ledger.Close(); err != nil {
		t.Fatal(err)
	}
	p.markDiskMoments(created, stopped)

	rebuilt := rebuildFiles(p.disk.recorded(), totalDiskLoss, rand.New(rand.NewPCG(0, 0)))
	if actual, err := os.ReadFile(path); err != nil || !bytes.Equal(actual, rebuilt[tracedLedger]) {
		t.Errorf("the synced writes do not add up to the closed ledger (read error: %v)", err)
	}
	return p
}

// runLonePermits sends one message at a time, so that its permit is the last commit before the provider's request.
func (p *powerTrace) runLonePermits() {
	synctest.Wait()
	for i := range 5 {
		key := fmt.Sprint("lone-", i)
		p.send(notifier.OrderClaimFirst, key)
		synctest.Wait()
		if len(p.arrivals[key]) != 1 {
			p.t.Fatalf("%s arrived %d times, want once", key, len(p.arrivals[key]))
		}
		p.mark(afterLonePermit, p.arrivals[key][0])
	}
}

// runLoneCheckpoint makes one commit at a time, so that the background checkpoint leaves nothing for the writer to copy
// and sync. It ends when SQLite overwrites the log, after which earlier commits exist only in the database file.
func (p *powerTrace) runLoneCheckpoint() {
	for i := range 1000 {
		began := p.disk.position()
		p.optOut(fmt.Sprint("lone-opt-out-", i))
		synctest.Wait()
		if slices.ContainsFunc(p.disk.recorded()[began:], restartsWAL) {
			p.mark(afterLoneCheckpoint, p.disk.position())
			return
		}
	}
	p.t.Fatal("the write-ahead log was never reused")
}

func restartsWAL(op diskOp) bool {
	return op.kind == diskWrite && op.file == tracedWAL && op.offset == 0
}

// runBusyClients makes concurrent requests of every kind, which share commits and overlap checkpoints.
func (p *powerTrace) runBusyClients(rounds int) {
	var clients sync.WaitGroup
	for client, typeToPause := range pausableTypes {
		clients.Go(func() {
			for round := range rounds {
				id := fmt.Sprintf("-%d-%d", client, round)
				p.send(notifier.OrderClaimFirst, "claim-first"+id)
				p.send(notifier.OrderSendFirst, "send-first"+id)
				switch {
				case round == client*rounds/len(pausableTypes):
					p.pause(typeToPause)
				case round%2 == 0:
					p.scheduleAndCancel("cancel" + id)
				default:
					p.optOut("opt-out" + id)
				}
				<-time.After(200 * time.Millisecond) // lets the periodic jobs run
			}
		})
	}
	clients.Wait()
}

const tracedFields = `"type": %q, "key": %q, "recipient": %[2]q, "to": {"webhook": "https://example.com/hook"}`

func (p *powerTrace) send(order notifier.Order, key string) {
	p.call(tracedSend, key, http.MethodPost, "/v1/notifications", fmt.Sprintf("{"+tracedFields+"}", order, key))
}

func (p *powerTrace) scheduleAndCancel(key string) {
	sendAt := time.Now().Add(12 * time.Hour).Format(time.RFC3339)
	body := fmt.Sprintf("{"+tracedFields+`, "send_at": %q}`, notifier.OrderClaimFirst, key, sendAt)
	var n notifier.Notification
	if err := json.Unmarshal(p.call(tracedScheduled, key, http.MethodPost, "/v1/notifications", body), &n); err != nil {
		p.t.Error(err)
	}
	p.call(tracedCancel, key, http.MethodDelete, "/v1/notifications/"+n.ID.String(), "")
}

func (p *powerTrace) optOut(recipient string) {
	p.call(tracedOptOut, recipient, http.MethodPost, "/v1/suppressions", fmt.Sprintf(`{"recipient": %q, "cause": "unsubscribe"}`, recipient))
}

func (p *powerTrace) pause(typ string) {
	p.call(tracedPause, typ, http.MethodPost, "/v1/pauses", fmt.Sprintf(`{"type": %q, "why": "a test"}`, typ))
}

func (p *powerTrace) call(kind tracedKind, key, method, path, body string) []byte {
	r := tracedRequest{kind: kind, key: key, body: body, began: p.disk.position()}
	response := p.node.call(method, path, body, func() { r.acknowledged = p.disk.position() })
	p.mark("after an acknowledged "+cutMoment(kind), r.acknowledged)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requests = append(p.requests, r)
	return response
}

func (p *powerTrace) recordArrival(key string) {
	at := p.disk.position()
	p.mark("after a request to the provider", at)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.arrivals[key] = append(p.arrivals[key], at)
}

func (p *powerTrace) mark(moment cutMoment, at int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.moments[moment] = append(p.moments[moment], at)
}

// markDiskMoments marks the positions with unsynced writes. The node ran from the position created until stopped.
func (p *powerTrace) markDiskMoments(created, stopped int) {
	for i, op := range p.disk.recorded() {
		switch {
		case i < created:
			if op.kind == diskSync {
				p.mark("while the ledger is created", i)
			}
		case i >= stopped:
			p.mark("while the ledger is closed", i+1)
		case restartsWAL(op):
			p.mark("while the log is restarted", i+1)
		case op.file == tracedLedger:
			p.mark("during a checkpoint", i)
		case op.kind == diskSync:
			p.mark("before a commit's sync", i)
		}
	}
}
