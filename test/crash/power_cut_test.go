package crash

import (
	"bytes"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"maps"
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
	"github.com/notifier/notifier/internal/testkit"
)

var powerCutSeed = flag.Uint64("power-cut-seed", 1, "selects the cuts of TestPowerCut, and the writes that they lose")

var (
	errLedgerNotWhole = errors.New("the ledger is not whole")
	errSecondRequest  = errors.New("the provider got a second claim_first request")
)

// After a simulated power cut, the ledger is undamaged and has every acknowledged write, and both orders keep their
// guarantees. Each kind of moment is tried first with the loss of all unsynced writes.
//
// A kill leaves writes in the kernel's cache, so it cannot reveal a missing sync. This test instead records SQLite's
// writes and syncs, and rebuilds the files at each cut with the unsynced writes dropped, reordered or torn. It assumes
// that the disk keeps synced data, and that creating or deleting a file takes effect at once.
func TestPowerCut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := recordPowerTrace(t, testkit.Size(3, 40))
		p.checkSyncedBeforeAccepted()
		random := rand.New(rand.NewPCG(*powerCutSeed, 0))
		cuts := 0
		for _, moment := range slices.Sorted(maps.Keys(p.moments)) {
			positions := p.moments[moment]
			for i := range min(testkit.Size(1, 25), len(positions)*len(diskLosses)) {
				at := positions[random.IntN(len(positions))]
				loss := diskLosses[i%len(diskLosses)]
				cuts++
				if err := p.restartAfter(p.disk.recorded()[:at], loss, random); err != nil {
					t.Errorf("cut %s (position %d), losing %s: %v", moment, at, loss.name, err)
					break
				}
			}
		}
		t.Logf("%d cuts in a trace of %d requests and %d disk operations", cuts, len(p.requests), p.disk.position())
	})
}

// Random cuts rarely tear the ledger's first page, the only one that SQLite writes before it has a write-ahead log.
func TestPowerCut_TornFirstPage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := recordPowerTrace(t, 0)
		ops := slices.Clone(p.disk.recorded())
		first := slices.IndexFunc(ops, func(op diskOp) bool { return op.kind == diskWrite && op.file == tracedLedger })
		ops[first].data = ops[first].data[:512]
		if err := p.restartAfter(ops[:first+1], noDiskLoss, rand.New(rand.NewPCG(0, 0))); err != nil {
			t.Error(err)
		}
	})
}

// TestPowerCut must detect these missing syncs whichever position of a moment it picks.
func TestPowerCut_DetectsMissingSyncs(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	for _, c := range []struct {
		name   string
		moment cutMoment
		unsync func([]diskOp)
		want   error
	}{
		{"permit", afterLonePermit, unsyncLastCommit, errSecondRequest},
		{"background checkpoint", afterLoneCheckpoint, unsyncBackgroundCheckpoints, errLedgerNotWhole},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := recordPowerTrace(t, 0)
				random := rand.New(rand.NewPCG(*powerCutSeed, 0))
				for _, at := range p.moments[c.moment] {
					ops := slices.Clone(p.disk.recorded()[:at])
					c.unsync(ops)
					if err := p.restartAfter(ops, totalDiskLoss, random); !errors.Is(err, c.want) {
						t.Errorf("cut at position %d: got %v, want %v", at, err, c.want)
					}
				}
			})
		})
	}
}

// unsyncLastCommit makes the last operation, a commit's sync, cover nothing.
func unsyncLastCommit(ops []diskOp) { ops[len(ops)-1].began = 0 }

// unsyncBackgroundCheckpoints makes the syncs of the database file cover nothing, except those of the writer's
// connection, which created the file.
func unsyncBackgroundCheckpoints(ops []diskOp) {
	syncsLedger := func(op diskOp) bool { return op.kind == diskSync && op.file == tracedLedger }
	writer := ops[slices.IndexFunc(ops, syncsLedger)].handle
	for i, op := range ops {
		if syncsLedger(op) && op.handle != writer {
			ops[i].began = 0
		}
	}
}

// checkSyncedBeforeAccepted checks that each notification's idempotency key was synced before its 202. The cuts are only a
// sample, so they could miss an occasional early response.
func (p *powerTrace) checkSyncedBeforeAccepted() {
	all := p.disk.recorded()
	for _, r := range p.requests {
		if r.kind != tracedSend && r.kind != tracedScheduled {
			continue
		}
		ops := all[r.began:r.acknowledged]
		write := slices.IndexFunc(ops, func(op diskOp) bool { return bytes.Contains(op.data, []byte(r.key)) })
		coversWrite := func(op diskOp) bool {
			return op.kind == diskSync && op.file == ops[write].file && op.began > r.began+write
		}
		if write < 0 || !slices.ContainsFunc(ops, coversWrite) {
			p.t.Errorf("%s was acknowledged before it was synced", r.key)
		}
	}
}

// restartAfter cuts the power after ops, starts a node on the remaining files, and returns the first broken guarantee.
func (p *powerTrace) restartAfter(ops []diskOp, loss diskLoss, random *rand.Rand) error {
	dir := p.t.TempDir()
	defer os.RemoveAll(dir) // the files of all cuts would take gigabytes
	for name, content := range rebuildFiles(ops, loss, random) {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			return err
		}
	}
	path := filepath.Join(dir, tracedLedger)
	ledger, err := sqlite.Open(p.t.Context(), path)
	if err != nil {
		return fmt.Errorf("%w: %w", errLedgerNotWhole, err)
	}
	defer ledger.Close()
	if err := p.checkIntegrity(ledger, path); err != nil {
		return fmt.Errorf("%w: %w", errLedgerNotWhole, err)
	}
	cut := len(ops)
	for _, r := range p.requests {
		if r.acknowledged <= cut && !p.isStored(ledger, r) {
			return fmt.Errorf("%w: it lacks the acknowledged %s %s", errLedgerNotWhole, r.kind, r.key)
		}
	}
	return p.checkDeliveries(ledger, cut)
}

func (p *powerTrace) checkIntegrity(ledger *sqlite.Ledger, path string) error {
	db, err := sql.Open("sqlite", path)
	if err != nil {
		return err
	}
	defer db.Close()
	var result string
	if err := db.QueryRow("PRAGMA integrity_check(1)").Scan(&result); err != nil {
		return err
	}
	if result != "ok" {
		return errors.New(result)
	}
	if violations := ledger.Check(p.t.Context()); len(violations) > 0 {
		return errors.New(violations[0])
	}
	return nil
}

// isStored reports whether the effect of a request can be read from the ledger.
func (p *powerTrace) isStored(ledger *sqlite.Ledger, r tracedRequest) bool {
	ctx := p.t.Context()
	switch r.kind {
	case tracedSend, tracedScheduled:
		_, err := ledger.ByKey(ctx, "default", r.key)
		return err == nil
	case tracedCancel:
		n, err := ledger.ByKey(ctx, "default", r.key)
		return err == nil && n.Deliveries[0].State == notifier.StateCancelled
	case tracedOptOut:
		found, err := ledger.Suppressions(ctx, notifier.SuppressionFilter{Tenant: "default", Recipient: r.key, Limit: 1})
		return err == nil && len(found) == 1
	case tracedPause:
		active, err := ledger.Pauses(ctx)
		return err == nil && slices.ContainsFunc(active, func(pause notifier.Pause) bool { return pause.Type == r.key })
	}
	return false
}

// checkDeliveries runs a node until every message has ended, and counts the provider's requests before and after the cut.
func (p *powerTrace) checkDeliveries(ledger *sqlite.Ledger, cut int) error {
	arrivals := map[string]int{}
	for key, positions := range p.arrivals {
		for _, at := range positions {
			if at <= cut {
				arrivals[key]++
			}
		}
	}
	var mu sync.Mutex
	node := startInProcess(p.t, ledger, func(key string) {
		mu.Lock()
		defer mu.Unlock()
		arrivals[key]++
	})
	var keys []string
	for _, r := range p.requests {
		if r.kind != tracedSend || r.began > cut {
			continue
		}
		keys = append(keys, r.key)
		if r.acknowledged > cut { // the client got no response, so it retries
			node.call(http.MethodPost, "/v1/notifications", r.body, func() {})
		}
	}
	<-time.After(5 * time.Second) // simulated time, which passes only while the node is idle
	node.stop()

	for _, key := range keys {
		n, err := ledger.ByKey(p.t.Context(), "default", key)
		if err != nil {
			return err
		}
		state := n.Deliveries[0].State
		atMostOnce := n.Order == notifier.OrderClaimFirst
		if atMostOnce && arrivals[key] > 1 {
			return fmt.Errorf("%w for %s", errSecondRequest, key)
		}
		delivered := state == notifier.StateSent && arrivals[key] > 0
		reportedAsUnknown := atMostOnce && state == notifier.StateUnknown
		if !delivered && !reportedAsUnknown {
			return fmt.Errorf("%s is %s, and arrived %d times", key, state, arrivals[key])
		}
	}
	return nil
}
