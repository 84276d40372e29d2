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
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// pendingAtBackup messages are in the backup as unsent. acceptedAfterBackup messages are missing from the backup, so
// clients resubmit them after the restore.
var (
	pendingAtBackup     = e2e.ByScale(60, 500)
	acceptedAfterBackup = e2e.ByScale(10, 40)
)

// The ledger is restored to a backup that predates many sends, while Redis keeps its data. Tombstones prevent
// all duplicates.
func TestNodes_RestoreWithinTheTombstones(t *testing.T) {
	t.Parallel()
	r := newRestore(t, "15m", "1m")
	r.backUpAndSend()
	r.restoreAndWantNoDuplicates()
}

// The backup has the newest mark, so only the nodes' last writes show the gap.
func TestNodes_RestoreWithoutNewerMarks(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	r := newRestore(t, "15m", "1m")
	r.blockMarks()
	r.backUpAndSend()
	r.restoreAndWantNoDuplicates()
}

// blockMarks makes every write of a mark fail until Postgres restarts.
func (r *restore) blockMarks() {
	r.t.Helper()
	e2e.ExecSQL(r.t, r.database, fmt.Sprintf(`CREATE FUNCTION block_marks() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			ASSERT pg_postmaster_start_time() > '%s', 'marks are blocked';
			RETURN NEW;
		END $$;
		CREATE TRIGGER block_marks BEFORE UPDATE ON mark FOR EACH ROW EXECUTE FUNCTION block_marks()`, time.Now().Format(time.RFC3339Nano)))
}

func (r *restore) restoreAndWantNoDuplicates() {
	t := r.t
	t.Helper()
	r.restoreLedger()
	r.retryLostRequests()
	r.awaitSendFirst()
	for address, n := range r.countRequests() {
		if n != 1 {
			t.Errorf("%s of %s was sent %d times before anybody resumed", address, r.orderOf[address], n)
		}
	}
	r.resumeAll()
	r.c.AwaitAllFinished()
	for address, n := range r.countRequests() {
		if n != 1 {
			t.Errorf("%s of %s was sent %d times in the end", address, r.orderOf[address], n)
		}
	}
	r.c.CheckLedger()
}

// After the tombstones have expired, nothing in the backup is sent again until an operator resumes it. New send_first
// requests are sent, and all duplicates are recorded as such.
func TestNodes_RestoreAfterTheTombstones(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	r := newRestore(t, "1s", "4s")
	r.backUpAndSend()
	<-time.After(8 * time.Second) // outlast the tombstones, which last at least one lease
	r.restoreLedger()
	r.retryLostRequests()
	r.awaitSendFirst()
	resubmitted := map[string]bool{}
	for _, m := range r.again {
		resubmitted[m.Address()] = r.orderOf[m.Address()] == notifier.OrderSendFirst
	}
	for address, n := range r.countRequests() {
		if want := map[bool]int{false: 1, true: 2}[resubmitted[address]]; n != want {
			t.Errorf("%s of %s was sent %d times before anybody resumed, want %d", address, r.orderOf[address], n, want)
		}
	}
	e2e.CLIFor(t, r.c.Nodes[0]).MustRun("cancel", "-type", string(notifier.OrderClaimFirst), "-yes")
	r.resumeAll()
	r.c.AwaitAllFinished()
	r.notes = r.c.ReadNotifications(r.ids)
	repeated := 0
	for address, n := range r.countRequests() {
		if want := map[bool]int{false: 1, true: 2}[r.orderOf[address] == notifier.OrderSendFirst]; n != want {
			t.Errorf("%s of %s was sent %d times in the end, want %d", address, r.orderOf[address], n, want)
		}
		repeated += n - 1
	}
	recorded := 0
	for i := range r.notes {
		for _, a := range r.notes[i].Deliveries[0].Attempts {
			if a.Reason == notifier.ReasonLedgerRewound {
				recorded++
			}
		}
	}
	t.Logf("%d send-first messages were repeated, %d attempts are recorded as that", repeated, recorded)
	if repeated == 0 || repeated != recorded {
		t.Errorf("%d messages were repeated and %d attempts say ledger_rewound; want each of them to", repeated, recorded)
	}
	counted := 0.0
	for _, s := range r.c.Nodes {
		counted += s.SumMetricWithLabel("notifier_possible_repeats_total", `cause="ledger_rewound"`)
	}
	if int(counted) != repeated {
		t.Errorf("the metric counts %v repeats, want %d", counted, repeated)
	}
	r.c.CheckLedger()
}

// restore is a three-node cluster whose ledger is restored from a backup, and whose Redis refuses the journal.
type restore struct {
	t        *testing.T
	c        *e2e.Cluster
	sim      *simulate.Server
	postgres *servertest.Postgres
	redis    *servertest.Redis
	database string
	backup   string
	// holds lists the pauses that were active during the backup, and are active again after the restore.
	holds   []string
	orderOf map[string]notifier.Order
	again   []e2e.Message
	notes   []notifier.Notification
	ids     []string
}

func newRestore(t *testing.T, tombstone, lease string) *restore {
	t.Helper()
	r := &restore{t: t, sim: e2e.StartProviders(t), postgres: servertest.NewPostgres(t), backup: t.TempDir() + "/backup", orderOf: map[string]notifier.Order{}}
	policies := map[string]string{}
	for _, order := range []notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst} {
		p := chaosPolicy(order, lease)
		policies[string(order)] = p[:strings.Index(p, "caps:")] + "tombstone: " + tombstone + "\n"
	}
	dir := e2e.WriteInstallation(t, r.sim, 0, policies)
	r.database = r.postgres.Database(t)
	r.redis = servertest.NewRedis(t)
	r.c = e2e.NewCluster(t, testkit.Binary(t, "faultpoint"), dir, 3, r.database, r.database, r.redis.AsNode(t, "../../deploy/redis.conf"))
	allowStreams(t, r.redis, false)
	return r
}

// backUpAndSend takes a backup while messages are paused, then resumes them and submits more messages, which the
// backup lacks.
func (r *restore) backUpAndSend() {
	r.t.Helper()
	for _, order := range []notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst} {
		r.holds = append(r.holds, r.c.PauseType(r.t, string(order)))
	}
	r.c.AwaitPauses(r.t, len(r.holds))
	r.postAll(r.makeMessages(0, pendingAtBackup))
	if err := r.postgres.BaseBackup(r.backup); err != nil {
		r.t.Fatal(err)
	}
	if n := len(r.sim.Effects()); n != 0 {
		r.t.Fatalf("%d messages were sent before the backup was done", n)
	}
	r.endBackupPauses()
	r.again = r.makeMessages(pendingAtBackup, acceptedAfterBackup)
	r.postAll(r.again)
	r.c.AwaitAllFinished()
	if n := len(r.sim.Effects()); n != pendingAtBackup+acceptedAfterBackup {
		r.t.Fatalf("%d messages were sent, want %d", n, pendingAtBackup+acceptedAfterBackup)
	}
}

func (r *restore) endBackupPauses() {
	r.t.Helper()
	for _, id := range r.holds {
		r.c.ResumePause(r.t, id)
	}
}

func (r *restore) makeMessages(from, n int) (out []e2e.Message) {
	for i := from; i < from+n; i++ {
		order := []notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst}[i%2]
		m := e2e.Message{Key: fmt.Sprintf("k-%d", i), Type: string(order), Recipient: fmt.Sprintf("u_%d", i), To: e2e.AddressesFor(r.sim, "apns", i+1),
			Data: map[string]string{"text": "hello"}}
		r.orderOf[m.Address()] = order
		out = append(out, m)
	}
	return out
}

// postAll spreads messages over the nodes.
func (r *restore) postAll(all []e2e.Message) {
	r.t.Helper()
	var mu sync.Mutex
	var senders sync.WaitGroup
	work := make(chan e2e.Message)
	for n := range 6 {
		senders.Go(func() {
			for m := range work {
				id, err := r.c.Nodes[n%3].SendWithFailover(r.c.Nodes, m)
				if err != nil {
					r.t.Error(err)
				}
				mu.Lock()
				r.ids = append(r.ids, id)
				mu.Unlock()
			}
		})
	}
	for _, m := range all {
		work <- m
	}
	close(work)
	senders.Wait()
}

// restoreLedger restores the backup and waits until every node has detected that.
func (r *restore) restoreLedger() {
	r.t.Helper()
	if err := r.postgres.RestoreFrom(r.backup); err != nil {
		r.t.Fatal(err)
	}
	r.c.AwaitDegraded(r.t, "ledger_rewound")
	for _, s := range r.c.Nodes {
		if s.SumMetricWithLabel("notifier_degraded", `part="ledger_rewound"`) != 1 {
			r.t.Error("a node's metric does not say that its ledger went back")
		}
	}
	said := false
	for _, s := range r.c.Nodes {
		said = said || strings.Contains(s.ReadLog(), "ledger rewind detected")
	}
	if !said {
		r.t.Error("no node's log says that the ledger went back")
	}
	r.endBackupPauses()
}

// retryLostRequests resubmits the messages that were accepted after the backup.
func (r *restore) retryLostRequests() {
	r.t.Helper()
	r.ids = r.ids[:pendingAtBackup] // the ledger has lost the others
	r.postAll(r.again)
}

// awaitSendFirst waits until the resubmitted send_first messages are sent, and the others are held or were completed
// from their tombstones.
func (r *restore) awaitSendFirst() {
	r.t.Helper()
	testkit.Eventually(r.t, "new send_first messages are sent, and the others are paused or sent", func() bool {
		r.notes = r.c.ReadNotifications(r.ids)
		for i := range r.notes {
			n := &r.notes[i]
			isNew := i >= pendingAtBackup && n.Order == notifier.OrderSendFirst
			held := !isNew && n.Deliveries[0].Reason == notifier.ReasonPaused
			if !held && n.State != notifier.StateSent {
				return false
			}
		}
		return true
	})
	// Leave time for any send that ignores the pause.
	<-time.After(3 * time.Second)
	r.notes = r.c.ReadNotifications(r.ids)
}

func (r *restore) countRequests() map[string]int {
	out := map[string]int{}
	for address := range r.orderOf {
		out[address] = 0
	}
	for _, e := range r.sim.Effects() {
		out[e.Address]++
	}
	return out
}

// resumeAll ends all pauses, as an operator does after reviewing a restore.
func (r *restore) resumeAll() {
	r.t.Helper()
	for _, p := range r.c.ListPauses(r.t) {
		r.c.ResumePause(r.t, p.ID)
	}
}

// The backup contains a delivery's lease but not its permit, and the node dies during the provider request. After a
// restore without the journal, the sweep records the attempt as not sent, but must keep the claim in Redis.
func TestNodes_RestoreLosesPermit(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	sim, faults, backup := e2e.StartProviders(t), t.TempDir(), t.TempDir()+"/backup"
	// The lease must outlast the backup.
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": chaosPolicy(notifier.OrderClaimFirst, "2m")})
	a := startArena(t, testkit.Binary(t, "faultpoint"), dir, 1, sim, false, "NOTIFIER_FAULT_DIR="+faults)
	a.faults = faults
	m := e2e.MessageTo(sim, "note", "apns", 1)
	beforePermit := a.armFault(m.Key, "permit.before", "hold")
	a.armFault(m.Key, "call.after", "kill")
	id, err := a.sendWithFailover(m, 0)
	if err != nil {
		t.Fatal(err)
	}
	a.awaitFault(beforePermit)
	if err := a.postgres.BaseBackup(backup); err != nil {
		t.Fatal(err)
	}
	a.releaseFault(beforePermit)
	a.awaitNodeDeath()
	deleteRedisJournal(t, a.redis)
	if err := a.postgres.RestoreFrom(backup); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the lease is swept", func() bool {
		swept, _ := a.ledger.Sweep(t.Context(), 1, true)
		return len(swept) == 1
	})
	a.restartDeadNodes()
	var d notifier.DeliveryState
	testkit.Eventually(t, "the retry has ended", func() bool {
		for _, p := range a.ListPauses(t) {
			a.ResumePause(t, p.ID)
		}
		d = a.ReadNotifications([]string{id})[0].Deliveries[0]
		return len(d.Attempts) > 1 && d.State != notifier.StateSending
	})
	if d.Attempts[0].Reason != notifier.ReasonLeaseLapsed || d.Attempts[1].Reason != notifier.ReasonClaimHeld {
		t.Errorf("got the attempts %+v, want lease_lapsed and claim_held", d.Attempts)
	}
	if n := len(sim.Effects()); n != 1 {
		t.Errorf("the provider received %d requests, want 1", n)
	}
}
