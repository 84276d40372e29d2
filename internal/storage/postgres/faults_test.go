package postgres_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// longTimeouts is a suffix for a ledger's URL.
const longTimeouts = "&statement_timeout=2min&lock_timeout=1min&idle_in_transaction_session_timeout=2min"

// openTestLedger opens a migrated database, with timeouts long enough for a busy machine.
func openTestLedger(t testing.TB, url string, options ...postgres.Option) *postgres.Ledger {
	t.Helper()
	l, err := postgres.Open(t.Context(), url+longTimeouts, options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l
}

// openWithProxy opens one database twice: through a proxy that can drop responses, and directly.
func openWithProxy(t *testing.T) (lossy, direct *postgres.Ledger, proxy *servertest.Proxy) {
	t.Helper()
	url := pooledDatabase(t)
	proxy = servertest.NewProxy(t, servertest.SharedPostgres(t).Addr())
	return openTestLedger(t, proxy.URL(url)), openTestLedger(t, url), proxy
}

func checkInvariants(t *testing.T, l *postgres.Ledger) {
	t.Helper()
	for _, wrong := range l.Check(context.Background()) {
		t.Errorf("check: %s", wrong)
	}
}

func TestAccept_LostResponseIsNotAReplay(t *testing.T) {
	t.Parallel()
	lossy, direct, proxy := openWithProxy(t)
	in := newIntents("a", 3, notifier.OrderSendFirst)
	in[0].Lease = ledger.FirstLease{Owner: "me", Count: 1}
	held, err := direct.Suppress(t.Context(), notifier.Suppression{Tenant: in[0].Tenant, Address: in[0].Deliveries[0].Address, Cause: notifier.CauseOperator})
	if err != nil {
		t.Fatal(err)
	}
	lost := proxy.DropReply(servertest.Contains("INSERT INTO idem"), 1)
	got, err := lossy.Accept(t.Context(), in)
	if err != nil {
		t.Fatal(err)
	}
	<-lost
	for i, s := range got {
		if s.Replayed || s.ID.IsZero() {
			t.Errorf("intent %d: got %+v, want it new", i, s)
		}
	}
	if len(got[0].Leased) != 1 || got[0].Leased[0].Fence != 1 || got[0].Leased[0].Suppressed != held.ID {
		t.Errorf("got the lease %+v, want the one that the lost commit made, held by %s", got[0].Leased, held.ID)
	}
	again, err := direct.Accept(t.Context(), newIntents("a", 3, notifier.OrderSendFirst))
	if err != nil {
		t.Fatal(err)
	}
	for i, s := range again {
		if !s.Replayed || s.ID != got[i].ID {
			t.Errorf("copy %d: got %+v, want a repeat of %v", i, s, got[i].ID)
		}
	}
	checkInvariants(t, direct)
}

// Leased deliveries are returned even if the response to a read after the commit is lost.
func TestLease_LostReplyAfterTheCommit(t *testing.T) {
	t.Parallel()
	for name, request := range map[string]string{"facts": "FROM delivery f", "suppressions": "SELECT DISTINCT unnest"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lossy, direct, proxy := openWithProxy(t)
			in := newIntents("a", 2, notifier.OrderSendFirst)
			held, err := direct.Suppress(t.Context(), notifier.Suppression{Tenant: in[0].Tenant, Address: in[0].Deliveries[0].Address, Cause: notifier.CauseOperator})
			if err != nil {
				t.Fatal(err)
			}
			in[0].Lease = ledger.FirstLease{Owner: "me", Count: 1}
			lost := proxy.DropReply(servertest.Contains(request), 1)
			got, err := lossy.Accept(t.Context(), in)
			if err != nil {
				t.Fatal(err)
			}
			if len(got[0].Leased) != 1 || got[0].Leased[0].Suppressed != held.ID {
				t.Errorf("accept: got the lease %+v, want the one that was made, held by %s", got[0].Leased, held.ID)
			}
			if leased, err := lossy.Lease(t.Context(), busyLane, 2, "me"); err != nil || len(leased) != 1 || leased[0].ID.Notification != got[1].ID {
				t.Errorf("lease: got %+v, %v; want the second", leased, err)
			}
			<-lost
			checkInvariants(t, direct)
		})
	}
}

func TestPermit_LostReplyIsAnError(t *testing.T) {
	t.Parallel()
	lossy, direct, proxy := openWithProxy(t)
	if _, err := lossy.Accept(t.Context(), newIntents("a", 1, notifier.OrderClaimFirst)); err != nil {
		t.Fatal(err)
	}
	leased, err := lossy.Lease(t.Context(), busyLane, 1, "me")
	if err != nil || len(leased) != 1 {
		t.Fatalf("lease: got %d, %v", len(leased), err)
	}
	lost := proxy.DropReply(servertest.Contains("SET status = 2"), 1)
	h := leased[0].LeaseID()
	if got, err := lossy.Permit(t.Context(), "me", []ledger.Permit{{LeaseID: h, For: time.Minute}}); err == nil {
		t.Fatalf("got %v and no error, although the answer was lost", got)
	}
	<-lost
	// Returning the permit as unsent requeues the delivery.
	back, err := lossy.Return(t.Context(), "me", []ledger.Return{{LeaseID: h, Unsent: true}})
	if err != nil || back[0].Verdict != ledger.VerdictDone || back[0].State != notifier.StatePending {
		t.Errorf("return: got %+v, %v; want it due again", back, err)
	}
	checkInvariants(t, direct)
}

func TestCompleteAndReturn_RetryAfterLostResponse(t *testing.T) {
	t.Parallel()
	lossy, direct, proxy := openWithProxy(t)
	if _, err := lossy.Accept(t.Context(), newIntents("a", 2, notifier.OrderSendFirst)); err != nil {
		t.Fatal(err)
	}
	leased, err := lossy.Lease(t.Context(), busyLane, 2, "me")
	if err != nil || len(leased) != 2 {
		t.Fatalf("lease: got %d, %v", len(leased), err)
	}
	done := []ledger.Completion{{LeaseID: leased[0].LeaseID(), State: notifier.StateSent, Called: true,
		Attempt: ledger.Attempt{StartedAt: time.Now(), Outcome: notifier.OutcomeSent}}}
	lost := proxy.DropReply(servertest.Contains("DELETE FROM queue"), 1)
	if _, err := lossy.Complete(t.Context(), "me", done); err == nil {
		t.Fatal("complete: got no error, although the answer was lost")
	}
	<-lost
	if got, err := lossy.Complete(t.Context(), "me", done); err != nil || got[0].Verdict != ledger.VerdictAlready {
		t.Errorf("complete again: got %+v, %v; want it done already", got, err)
	}
	back := []ledger.Return{{LeaseID: leased[1].LeaseID(), Reason: notifier.ReasonBackoff, After: time.Minute, Try: true, Maybe: true, Record: true}}
	lost = proxy.DropReply(servertest.Contains("commit\x00"), 1)
	if _, err := lossy.Return(t.Context(), "me", back); err == nil {
		t.Fatal("return: got no error, although the commit's answer was lost")
	}
	<-lost
	if got, err := lossy.Return(t.Context(), "me", back); err != nil || got[0].Verdict != ledger.VerdictAlready {
		t.Errorf("return again: got %+v, %v; want it done already", got, err)
	}
	n, err := direct.Notification(t.Context(), "shop", leased[1].ID.Notification)
	if err != nil || len(n.Deliveries[0].Attempts) != 1 || n.Deliveries[0].PossibleEffects != 1 {
		t.Errorf("got %+v, %v; want one attempt that may have arrived", n, err)
	}
	checkInvariants(t, direct)
}

func TestMigrate_Concurrent(t *testing.T) {
	t.Parallel()
	url := servertest.SharedPostgres(t).Database(t)
	if _, err := postgres.Open(t.Context(), url); err == nil || !strings.Contains(err.Error(), `run "notifier migrate"`) {
		t.Errorf("open before the migration: got %v, want what to run", err)
	}
	var all sync.WaitGroup
	var mu sync.Mutex
	applied := 0
	for range 4 {
		all.Go(func() {
			names, err := postgres.Migrate(t.Context(), url)
			if err != nil {
				t.Errorf("migrate: %v", err)
			}
			mu.Lock()
			defer mu.Unlock()
			if len(names) > 0 {
				applied++
			}
		})
	}
	all.Wait()
	if applied != 1 {
		t.Errorf("%d migrators had something to do, want 1", applied)
	}
	openTestLedger(t, url)
}

func TestSweep_Concurrent(t *testing.T) {
	t.Parallel()
	url := pooledDatabase(t)
	l := openTestLedger(t, url)
	in := newIntents("a", 200, notifier.OrderSendFirst)
	for i := range in {
		in[i].Deliveries[0].Terms.Lease = time.Millisecond
	}
	if _, err := l.Accept(t.Context(), in); err != nil {
		t.Fatal(err)
	}
	if got, err := l.Lease(t.Context(), busyLane, 200, "dead"); err != nil || len(got) != 200 {
		t.Fatalf("lease: got %d, %v", len(got), err)
	}
	var all sync.WaitGroup
	var mu sync.Mutex
	swept := make(map[notifier.DeliveryID]int)
	for range 4 {
		all.Go(func() {
			for range 20 {
				got, err := l.Sweep(t.Context(), 50, false)
				if err != nil {
					t.Errorf("sweep: %v", err)
				}
				mu.Lock()
				for _, s := range got {
					swept[s.ID]++
				}
				mu.Unlock()
			}
		})
	}
	all.Wait()
	if len(swept) != 200 {
		t.Errorf("swept %d deliveries, want 200", len(swept))
	}
	for id, n := range swept {
		if n != 1 {
			t.Errorf("%v was swept %d times", id, n)
		}
	}
	checkInvariants(t, l)
}

func TestAudit_ReportsUnsafeSettings(t *testing.T) {
	t.Parallel()
	url := pooledDatabase(t)
	if got, err := openTestLedger(t, url).Audit(t.Context()); err != nil || len(got) != 0 {
		t.Errorf("got %v, %v; want nothing about a server that is set right", got, err)
	}
	bad := createMigratedDatabase(t, servertest.NewPostgres(t, "fsync=off", "full_page_writes=off"))
	got, err := openTestLedger(t, bad).Audit(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var settings []string
	for _, w := range got {
		settings = append(settings, w.Setting)
	}
	if s := strings.Join(settings, " "); s != "fsync full_page_writes" {
		t.Errorf("got %q, want fsync and full_page_writes", s)
	}
}

// Nodes commit synchronously even if the database's default is off.
func TestOpen_CommitsAreSynchronousWhateverTheDefault(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	execSQL(t, url, `DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET synchronous_commit = off', current_database()); END $$`)
	if got, err := openTestLedger(t, url).Audit(t.Context()); err != nil || len(got) != 0 {
		t.Errorf("got %v, %v; want nothing: our own connections set it", got, err)
	}
	plain, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close(context.Background())
	var set string
	if err := plain.QueryRow(t.Context(), `SHOW synchronous_commit`).Scan(&set); err != nil || set != "off" {
		t.Errorf("the default is %q, %v; the test wants it off", set, err)
	}
}

// Two nodes that run their housekeeping concurrently release every delivery of an ended pause.
func TestRelease_Concurrent(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	nodes := []*postgres.Ledger{openTestLedger(t, url), openTestLedger(t, url)}
	pause, err := nodes[0].Pause(t.Context(), notifier.Pause{Type: "order_shipped", Cause: notifier.PauseOperator})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := nodes[0].Accept(t.Context(), newIntents("a", 1, notifier.OrderSendFirst)); err != nil {
		t.Fatal(err)
	}
	leased, err := nodes[0].Lease(t.Context(), busyLane, 1, "me")
	if err != nil || len(leased) != 1 {
		t.Fatalf("lease: got %d, %v", len(leased), err)
	}
	if _, err := nodes[0].Return(t.Context(), "me", []ledger.Return{{LeaseID: leased[0].LeaseID(), Reason: notifier.ReasonPaused, After: time.Hour}}); err != nil {
		t.Fatal(err)
	}
	const n = 6000 // more than a single run can release
	execSQL(t, url, `CREATE TEMPORARY TABLE more AS SELECT nid AS old, (left(nid::text, 24) || lpad(to_hex(i), 12, '0'))::uuid AS nid FROM later, generate_series(2, 6000) AS i;
		INSERT INTO notification (nid, accepted_at, expires_at, policy, deliveries, tenant, key, recipient, fingerprint, parts)
			SELECT m.nid, accepted_at, expires_at, policy, deliveries, tenant, key, recipient, fingerprint, parts FROM notification n JOIN more m ON m.old = n.nid;
		INSERT INTO delivery (nid, send_at, ordinal, terms, lane, caps, address, content, effect_key)
			SELECT m.nid, send_at, ordinal, terms, lane, caps, address, content, effect_key FROM delivery d JOIN more m ON m.old = d.nid;
		INSERT INTO later SELECT lane, m.nid, ordinal, send_order, capped, reason, fence, owner, ended, leased_at, due, expires_at, lease_ms, terms, tries, maybe, fails, cancel
			FROM later l JOIN more m ON m.old = l.nid`)
	if _, _, err := nodes[0].Resume(t.Context(), pause.ID, "ann", ""); err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	for _, node := range nodes {
		all.Go(func() {
			for range 4 {
				if err := ledgertest.RunJobs(t.Context(), node.Housekeeping()); err != nil {
					t.Errorf("housekeeping: %v", err)
				}
			}
		})
	}
	all.Wait()
	left, err := nodes[0].Lease(t.Context(), busyLane, n+1, "me")
	if err != nil || len(left) != n {
		t.Errorf("%d deliveries are due again, %v; want %d", len(left), err, n)
	}
}

// A retried delivery has an ID far below the watermark. If its lease expires, it must still be leased again.
func TestSweep_RequeuesBelowWatermark(t *testing.T) {
	t.Parallel()
	clock := ledgertest.NewClock()
	l := openTestLedger(t, pooledDatabase(t), postgres.WithClock(clock.Now))
	lease := func() (got []ledger.Leased) {
		t.Helper()
		got, err := l.Lease(t.Context(), busyLane, 10, "me")
		if err != nil {
			t.Fatal(err)
		}
		return got
	}
	accept := func(key string) {
		t.Helper()
		in := newIntents(key, 1, notifier.OrderSendFirst)
		in[0].ExpiresAt = time.Time{}
		if _, err := l.Accept(t.Context(), in); err != nil {
			t.Fatal(err)
		}
	}
	accept("old")
	old := lease()[0]
	if _, err := l.Return(t.Context(), "me", []ledger.Return{{LeaseID: old.LeaseID(), Reason: notifier.ReasonBackoff, After: 2 * time.Minute}}); err != nil {
		t.Fatal(err)
	}
	clock.Add(time.Minute)
	accept("new")
	lease()
	// Let the watermark, which moves every 200 ms, advance to the new delivery.
	for range 2 {
		<-time.After(250 * time.Millisecond)
		lease()
	}
	clock.Add(time.Minute)
	if got := lease(); len(got) != 1 || got[0].ID != old.ID {
		t.Fatalf("leased %+v, want the old one", got)
	}
	clock.Add(2 * time.Minute)
	if _, err := l.Sweep(t.Context(), 10, false); err != nil {
		t.Fatal(err)
	}
	found := false
	for _, d := range lease() {
		found = found || d.ID == old.ID
	}
	if !found {
		t.Error("the old one is not leased again")
	}
}
