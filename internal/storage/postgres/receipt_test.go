package postgres_test

import (
	"encoding/binary"
	"math"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/route"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func deliveredEvidence(id notifier.DeliveryID) ledger.Evidence {
	return ledger.ReceiptEvidence(&notifier.Receipt{Delivery: id, State: notifier.StateDelivered, ProviderStatus: "delivered to Ann"})
}

// markDelivered stores a receipt for each delivery concurrently, and reads it back.
func markDelivered(t *testing.T, l *postgres.Ledger, sent []ledger.Leased) {
	var receipts sync.WaitGroup
	for _, d := range sent {
		receipts.Go(func() {
			if added, err := l.AddEvidence(t.Context(), "", deliveredEvidence(d.ID)); !added || err != nil {
				t.Errorf("add a receipt: got %t, %v", added, err)
			}
			if _, got, err := l.Delivery(t.Context(), d.ID); err != nil || got.State != notifier.StateDelivered {
				t.Errorf("got %+v, %v; want delivered", got, err)
			}
		})
	}
	receipts.Wait()
}

func TestRoundTrips(t *testing.T) {
	t.Parallel()
	const tries, size = 3, 100
	ctx := t.Context()
	l := openTestLedger(t, pooledDatabase(t)+"&pool_max_conns=1")
	sent := sendAll(t, l, "sent", tries*size, notifier.OrderSendFirst)
	id := sent[0].ID
	if _, err := l.Accept(ctx, newIntents("retried", tries*size, notifier.OrderSendFirst)); err != nil {
		t.Fatal(err)
	}
	leased, err := l.Lease(ctx, busyLane, tries*size, "me")
	if err != nil {
		t.Fatal(err)
	}
	var returns []ledger.Return
	for _, d := range leased {
		returns = append(returns, ledger.Return{LeaseID: d.LeaseID(), Reason: notifier.ReasonBackoff, Try: true, Record: true})
	}
	trips := postgres.CountRoundTrips(t, l)
	for _, tc := range []struct {
		name  string
		limit int64
		call  func(try int)
	}{
		{"Notification", 1, func(int) { _, err = l.Notification(ctx, "shop", id.Notification) }},
		{"ByKey", 2, func(int) { _, err = l.ByKey(ctx, "shop", sent[0].Key) }},
		{"Delivery", 1, func(int) { _, _, err = l.Delivery(ctx, id) }},
		{"AddEvidence", 1, func(int) { _, err = l.AddEvidence(ctx, "other", deliveredEvidence(id)) }},
		{"100 concurrent receipts", size / 2, func(try int) { markDelivered(t, l, sent[try*size:][:size]) }},
		{"100 returns", 5, func(try int) { _, err = l.Return(ctx, "me", returns[try*size:][:size]) }},
	} {
		// The first call prepares statements, and the pool may ping a connection.
		fewest := int64(math.MaxInt64)
		for try := range tries {
			trips.Store(0)
			tc.call(try)
			if err != nil {
				t.Fatalf("%s: %v", tc.name, err)
			}
			fewest = min(fewest, trips.Load())
		}
		if fewest < 1 || fewest > tc.limit {
			t.Errorf("%s: got %d round trips, want 1 to %d", tc.name, fewest, tc.limit)
		}
	}
}

// A receipt waits for the erasure of its notification, and then stores no text. Other receipts do not wait.
func TestAddEvidence_DuringErasure(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), pooledDatabase(t)
	l := openTestLedger(t, url)
	sent := sendAll(t, l, "k", 5, notifier.OrderSendFirst)
	tx, err := connectDirectly(t, url).Begin(ctx)
	if err == nil {
		_, err = tx.Exec(ctx, `SELECT erase_notifications(ARRAY[$1::uuid], 'infinity', true)`, [16]byte(sent[0].ID.Notification))
	}
	if err != nil {
		t.Fatal(err)
	}
	var blocked sync.WaitGroup
	blocked.Go(func() { markDelivered(t, l, sent[:1]) })
	testkit.Eventually(t, "the receipt waits for the erasure", func() (waits bool) {
		const find = `SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid)))`
		return tx.QueryRow(ctx, find).Scan(&waits) == nil && waits
	})
	markDelivered(t, l, sent[1:])
	if err := tx.Commit(ctx); err != nil {
		t.Error(err)
	}
	blocked.Wait()
	if _, got, err := l.Delivery(ctx, sent[0].ID); err != nil || got.Receipts[0].ProviderStatus != "" {
		t.Errorf("got %+v, %v; want a receipt without text", got, err)
	}
}

// Retention locks a batch of old notifications, which can include a reminder that was just sent. Its receipt must
// outlast the lock timeout, because some providers never retry a callback.
func TestAddEvidence_OutlastsLockTimeout(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), pooledDatabase(t)
	sent := sendAll(t, openTestLedger(t, url), "k", 2, notifier.OrderSendFirst)
	l, err := postgres.Open(ctx, url+"&statement_timeout=2min") // with the default lock timeout
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	tx, err := connectDirectly(t, url).Begin(ctx)
	if err == nil {
		_, err = tx.Exec(ctx, `SELECT erase_notifications(ARRAY[$1::uuid], '-infinity', false)`, [16]byte(sent[0].ID.Notification))
	}
	if err != nil {
		t.Fatal(err)
	}
	var blocked sync.WaitGroup
	blocked.Go(func() { markDelivered(t, l, sent[:1]) })
	waiters := map[string]bool{}
	testkit.Eventually(t, "the receipt waits in a second transaction", func() bool {
		const find = `SELECT virtualtransaction FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))`
		var waiter string
		if tx.QueryRow(ctx, find).Scan(&waiter) == nil {
			waiters[waiter] = true
		}
		return len(waiters) > 1 || t.Failed()
	})
	markDelivered(t, l, sent[1:])
	if err := tx.Commit(ctx); err != nil {
		t.Error(err)
	}
	blocked.Wait()
}

// Receipts for many locked notifications leave a connection for others, even for those that arrive in the same group.
func TestAddEvidence_ManyLockedNotifications(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), pooledDatabase(t)
	l := openTestLedger(t, url)
	sent := sendAll(t, l, "k", 40, notifier.OrderSendFirst)
	locked, together, later := sent[:30], sent[30:35], sent[35:]
	tx, err := connectDirectly(t, url).Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	var receipts sync.WaitGroup
	defer receipts.Wait()
	defer func() {
		if err := tx.Commit(ctx); err != nil {
			t.Error(err)
		}
	}()
	for _, d := range locked {
		if _, err := tx.Exec(ctx, `SELECT FROM notification WHERE nid = $1 FOR UPDATE`, [16]byte(d.ID.Notification)); err != nil {
			t.Fatal(err)
		}
	}

	receipts.Go(func() { markDelivered(t, l, locked) })
	for _, unrelated := range [][]ledger.Leased{together, later} {
		var stored atomic.Bool
		receipts.Go(func() {
			markDelivered(t, l, unrelated)
			stored.Store(true)
		})
		testkit.Eventually(t, "the unrelated receipts are stored", stored.Load)
		testkit.Eventually(t, "exactly one connection waits for a lock", func() bool { return countWaitingFor(t, tx) == 1 })
	}
}

// Later receipts are stored while a batch is stuck in the database.
func TestAddEvidence_StuckBatch(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), pooledDatabase(t)
	l := openTestLedger(t, url+"&lock_timeout=0&statement_timeout=0")
	sent := sendAll(t, l, "k", 200, notifier.OrderSendFirst)
	stuck, later := sent[:1], sent[1:]
	markDelivered(t, l, stuck)
	tx, err := connectDirectly(t, url).Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	var receipts sync.WaitGroup
	defer receipts.Wait()
	defer func() {
		if err := tx.Commit(ctx); err != nil {
			t.Error(err)
		}
	}()
	// The insert of the same receipt waits for this transaction.
	if _, err := tx.Exec(ctx, `DELETE FROM evidence`); err != nil {
		t.Fatal(err)
	}
	receipts.Go(func() { markDelivered(t, l, stuck) })
	testkit.Eventually(t, "the batch is stuck", func() bool { return countWaitingFor(t, tx) == 1 })

	var stored atomic.Bool
	receipts.Go(func() {
		began := time.Now()
		markDelivered(t, l, later)
		t.Logf("%d later receipts took %s", len(later), time.Since(began))
		stored.Store(true)
	})
	testkit.Eventually(t, "the later receipts are stored", stored.Load)
}

// countWaitingFor returns the number of connections that wait for a lock of tx.
func countWaitingFor(t *testing.T, tx pgx.Tx) (n int) {
	t.Helper()
	const count = `SELECT count(*) FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))`
	if err := tx.QueryRow(t.Context(), count).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}

// Each day has its own statements, so one read can have more than the driver caches.
func TestNotifications_ManyDays(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t, pooledDatabase(t)+"&pool_max_conns=1&statement_cache_capacity=16")
	ids := make([]notifier.ID, 5)
	for i := range ids {
		binary.BigEndian.PutUint64(ids[i][:], uint64(time.Now().AddDate(0, 0, -i).UnixMilli())<<16)
	}
	ids = append(ids, sendAll(t, l, "k", 1, notifier.OrderSendFirst)[0].ID.Notification)
	for range 5 {
		if got, err := l.Notifications(t.Context(), "shop", ids); len(got) != 1 || err != nil {
			t.Fatalf("got %v, %v; want one notification", got, err)
		}
	}
}

// Plans that were made for empty, analyzed partitions stay cached as those fill, and must still read by key.
func TestPlans_ReceiptsOnAnalyzedEmptyPartitions(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	server := servertest.NewPostgres(t, "session_preload_libraries=auto_explain", "autovacuum=off")
	url := createMigratedDatabase(t, server)
	sender := openTestLedger(t, url)
	execSQL(t, url, `ANALYZE notification, delivery, outcome, attempt_end, evidence, queue, later`)
	l := openTestLedger(t, url+"&pool_max_conns=1&auto_explain.log_min_duration=0")
	var missing notifier.DeliveryID
	binary.BigEndian.PutUint64(missing.Notification[:], uint64(time.Now().UnixMilli())<<16)
	if _, _, err := l.Delivery(t.Context(), missing); err == nil {
		t.Fatal("found a delivery in an empty ledger")
	}
	for i := range 7 { // by default, Postgres caches a plan after five executions
		sent := sendAll(t, sender, strconv.Itoa(i), 1, notifier.OrderSendFirst)
		markDelivered(t, l, sent)
		// An unsubscribe or a bounce can also need these two calls.
		if _, err := l.StoredDelivery(t.Context(), "shop", sent[0].ID); err != nil {
			t.Fatal(err)
		}
		if _, err := l.AdvanceRoutes(t.Context(), []notifier.ID{sent[0].ID.Notification}, route.Options{Reopen: true}); err != nil {
			t.Fatal(err)
		}
	}
	log, err := server.Log()
	if err != nil {
		t.Fatal(err)
	}
	scans := regexp.MustCompile(`.*Scan.* on (?:[a-z_]+_\d{8}|queue|later) .*\n.*`).FindAllString(log, -1)
	for _, scan := range scans {
		if !strings.Contains(scan, "_pkey on") || !strings.Contains(scan, "nid = ") {
			t.Errorf("a statement does not read by key:\n%s", scan)
		}
	}
	if len(scans) < 7*8 {
		t.Errorf("got %d scans, want those of seven timelines and receipts", len(scans))
	}
}
