package postgres_test

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

// Two nodes race to accept the same request, one just before midnight and one just after, while old
// keys and partitions are being deleted. Exactly one creates the notification, and the other returns a
// replay.
func TestAccept_RaceAcrossMidnight(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	const midnights, callers, batch = 10, 4, 10
	url := privateDatabase(t)
	midnight := pastMidnight()
	var at atomic.Int64
	at.Store(midnight.UnixNano())
	node := func(off time.Duration) *postgres.Ledger {
		return openTestLedger(t, url, postgres.WithClock(func() time.Time { return time.Unix(0, at.Load()).Add(off) }))
	}
	nodes := [2]*postgres.Ledger{node(-time.Millisecond), node(time.Millisecond)}
	var dropped atomic.Int64
	firsts := [2]atomic.Int64{} // the notifications that each node created
	raced := func() bool { return firsts[0].Load() > 0 && firsts[1].Load() > 0 && dropped.Load() > 0 }
	day, hangs := 0, time.Now().Add(5*time.Minute)
	for ; day < midnights || !raced(); day++ { // TryDrop skips busy tables, so it may need more rounds
		if time.Now().After(hangs) {
			t.Fatal("the copies do not race, or nothing is dropped")
		}
		at.Store(midnight.AddDate(0, 0, day).UnixNano())
		var all sync.WaitGroup
		for _, l := range nodes {
			all.Go(func() {
				names, _, err := l.TryDrop(t.Context(), 0)
				if err != nil {
					t.Errorf("drop: %v", err)
				}
				dropped.Add(int64(len(names)))
				if err := ledgertest.RunJobs(t.Context(), l.Housekeeping()); err != nil {
					t.Errorf("housekeeping: %v", err)
				}
			})
		}
		for caller := range callers {
			all.Go(func() {
				in := newIntents(fmt.Sprint(day, "-", caller), batch, notifier.OrderSendFirst)
				for i := range in {
					in[i].ExpiresAt, in[i].KeepFor = time.Time{}, 24*time.Hour
				}
				for i, n := range acceptOnBothNodes(t, nodes, in) {
					firsts[i].Add(int64(n))
				}
			})
		}
		all.Wait()
		if t.Failed() {
			return
		}
		leaseAndComplete(t, nodes[1], callers*batch)
	}
	t.Logf("%d pairs over %d midnights: the copy before it was first %d times, the one after it %d times; %d partitions were dropped meanwhile",
		day*callers*batch, day, firsts[0].Load(), firsts[1].Load(), dropped.Load())
	if _, _, err := nodes[1].TryDrop(t.Context(), 0); err != nil { // a busy table may have left a day half dropped
		t.Fatal(err)
	}
	checkInvariants(t, nodes[1])
}

// acceptOnBothNodes accepts the same intents on both nodes at once, and returns how many notifications each created.
func acceptOnBothNodes(t *testing.T, nodes [2]*postgres.Ledger, in []ledger.Intent) (made [2]int) {
	var got [2][]ledger.Stored
	var both sync.WaitGroup
	for i, l := range nodes {
		both.Go(func() {
			var err error
			if got[i], err = l.Accept(t.Context(), in); err != nil {
				t.Errorf("accept: %v", err)
			}
		})
	}
	both.Wait()
	if t.Failed() {
		return made
	}
	for i := range in {
		a, b := got[0][i], got[1][i]
		if a.ID != b.ID || a.Replayed == b.Replayed {
			t.Errorf("key %q: got %v (a repeat: %v) and %v (%v); want one id, made once", in[i].Key, a.ID, a.Replayed, b.ID, b.Replayed)
		}
		if b.Replayed {
			made[0]++
		} else {
			made[1]++
		}
	}
	return made
}

// An idempotency key yields replays until it expires, even while nodes drop partitions and delete
// keys, and its day has ended.
func TestDrop_KeepsUnexpiredKeys(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	clock := &struct {
		sync.Mutex
		now time.Time
	}{now: time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, -200).Add(23 * time.Hour)} // old enough to be dropped
	now := func() time.Time { clock.Lock(); defer clock.Unlock(); return clock.now }
	pass := func(d time.Duration) { clock.Lock(); defer clock.Unlock(); clock.now = clock.now.Add(d) }
	nodes := []*postgres.Ledger{openTestLedger(t, url, postgres.WithClock(now)), openTestLedger(t, url, postgres.WithClock(now))}
	const window = 24 * time.Hour
	var dropped atomic.Int64
	for round := range 9 {
		if round == 6 {
			pass(10 * 24 * time.Hour) // an idle period after which all keys have expired
		}
		batch := newIntents(fmt.Sprint(round), 20, notifier.OrderSendFirst)
		for i := range batch {
			batch[i].ExpiresAt, batch[i].KeepFor = time.Time{}, window
		}
		first, err := nodes[0].Accept(t.Context(), batch)
		if err != nil {
			t.Fatal(err)
		}
		leaseAndComplete(t, nodes[0], len(batch))
		repeat := func(n *postgres.Ledger) {
			again, err := n.Accept(t.Context(), batch)
			if err != nil {
				t.Errorf("accept again: %v", err)
				return
			}
			for i := range again {
				if !again[i].Replayed || again[i].ID != first[i].ID {
					t.Errorf("round %d: key %q within its time: got %+v, want a repeat of %v", round, batch[i].Key, again[i], first[i].ID)
				}
			}
		}
		pass(window - time.Second) // just before the keys expire
		var all sync.WaitGroup
		for _, n := range nodes {
			all.Go(func() {
				// Both nodes drop partitions and delete keys during the replays.
				names, _, err := n.TryDrop(t.Context(), 0)
				if err != nil {
					t.Errorf("drop: %v", err)
				}
				dropped.Add(int64(len(names)))
				if err := ledgertest.RunJobs(t.Context(), n.Housekeeping()); err != nil {
					t.Errorf("housekeeping: %v", err)
				}
			})
			all.Go(func() { repeat(n) })
		}
		all.Wait()
		repeat(nodes[0]) // and once more after all of them
		pass(time.Second)
		later, err := nodes[1].Accept(t.Context(), batch[:1])
		if err != nil || later[0].Replayed || later[0].ID == first[0].ID {
			t.Errorf("round %d: a key past its time: got %+v, %v; want a new notification", round, later, err)
		}
		leaseAndComplete(t, nodes[1], 1)
	}
	last, _, err := nodes[0].TryDrop(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	if len(last) == 0 && dropped.Load() == 0 {
		t.Error("nothing was dropped")
	}
	checkInvariants(t, nodes[0])
}

// drop_partitions keeps a day into which an accept commits while the function waits for its lock.
func TestDrop_KeepsConcurrentAccept(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	caller, dropper := connectDirectly(t, url), connectDirectly(t, url)
	day := time.Now().UTC().AddDate(0, 0, -200).Format(time.DateOnly)
	execSQL(t, url, fmt.Sprintf(`SELECT make_partitions('%s', '%[1]s')`, day))
	for try := 0; ; try++ {
		// Hold the same locks as an uncommitted accept.
		tx, err := caller.Begin(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := tx.Exec(t.Context(), fmt.Sprintf(`INSERT INTO idem VALUES ('', 'key-%d', day_bound('%[2]s'), now() + interval '1 day');
			INSERT INTO notification (nid, accepted_at, policy, deliveries, tenant, key, recipient, fingerprint, parts)
				VALUES (day_bound('%[2]s'), now(), 1, 1, '', 'key-%[1]d', 'u_1', sha256('x'), '')`, try, day)); err != nil {
			t.Fatal(err)
		}
		dropped := make(chan error, 1)
		go func() {
			_, err := dropper.Exec(t.Context(), `SELECT drop_partitions($1::date + 1)`, day)
			dropped <- err
		}()
		for waits := false; !waits && len(dropped) == 0; {
			if err := tx.QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND relation = $1::regclass)`,
				"notification_"+strings.ReplaceAll(day, "-", "")).Scan(&waits); err != nil {
				t.Fatal(err)
			}
		}
		if err := tx.Commit(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := <-dropped; err == nil {
			break
		} else if try == 20 {
			t.Fatal(err) // earlier lock timeouts are retried
		}
		execSQL(t, url, `DELETE FROM idem; DELETE FROM notification`) // the next try inserts the same ID
	}
	var left int
	if err := caller.QueryRow(t.Context(), `SELECT count(*) FROM pg_class WHERE relkind = 'r' AND relname LIKE '%\_' || replace($1, '-', '')`, day).Scan(&left); err != nil {
		t.Fatal(err)
	}
	if left != 5 {
		t.Errorf("%d of the day's 5 tables are left, want all", left)
	}
}

// Partitions can be created while a backup holds a share lock on every table.
func TestPartitions_AreMadeDuringABackup(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	backup, node := connectDirectly(t, url), connectDirectly(t, url)
	tx, err := backup.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tx.Exec(t.Context(), `LOCK TABLE notification, delivery, outcome, attempt_end, evidence IN ACCESS SHARE MODE`); err != nil {
		t.Fatal(err)
	}
	var made int
	if err := node.QueryRow(t.Context(), `SELECT make_partitions(current_date + 100, current_date + 101)`).Scan(&made); err != nil {
		t.Fatal(err)
	}
	if made != 10 {
		t.Errorf("%d tables were made, want 10", made)
	}
	if err := tx.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	var different int
	const compare = `SELECT count(*) FROM generate_series(100, 101) AS d, unnest(ARRAY['notification', 'delivery', 'outcome', 'attempt_end', 'evidence']) AS base
		WHERE (SELECT count(*) FROM pg_index WHERE indrelid = base::regclass) <>
			(SELECT count(*) FROM pg_index i JOIN pg_inherits h ON h.inhrelid = i.indexrelid
				WHERE i.indrelid = (base || '_' || to_char(current_date + d, 'YYYYMMDD'))::regclass)`
	if err := node.QueryRow(t.Context(), compare).Scan(&different); err != nil {
		t.Fatal(err)
	}
	if different != 0 {
		t.Errorf("%d of the new tables do not have the indexes of the whole", different)
	}
}

// The incremental scan reaches expired keys at the end of a table that is larger than one slice.
func TestHousekeeping_DeletesExpiredKeysOfLargeTable(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	now := time.Now()
	l := openTestLedger(t, url, postgres.WithClock(func() time.Time { return now }))
	// Each key takes one page, and the expired ones come last.
	execSQL(t, url, `ALTER TABLE idem SET (fillfactor = 10);
		INSERT INTO idem SELECT 'shop', 'key-' || lpad(i::text, 450, '0'), day_bound(current_date),
		now() + CASE WHEN i > 4990 THEN interval '-1 hour' ELSE interval '1 day' END FROM generate_series(1, 5000) AS i`)
	conn := connectDirectly(t, url)
	for looks := 1; ; looks++ {
		if err := ledgertest.RunJobs(t.Context(), l.Housekeeping()); err != nil {
			t.Fatal(err)
		}
		var kept, old int
		if err := conn.QueryRow(t.Context(), `SELECT count(*), count(*) FILTER (WHERE keep_until < now()) FROM idem`).Scan(&kept, &old); err != nil {
			t.Fatal(err)
		}
		if old == 0 {
			if kept != 4990 || looks != 2 {
				t.Errorf("%d keys are left after %d looks, want 4,990 after 2", kept, looks)
			}
			return
		}
		if looks == 2 {
			t.Fatalf("%d old keys are left after %d looks", old, looks)
		}
		now = now.Add(5 * time.Second)
	}
}

func leaseAndComplete(t *testing.T, l *postgres.Ledger, n int) {
	t.Helper()
	leased, err := l.Lease(t.Context(), busyLane, n, "me")
	if err != nil || len(leased) != n {
		t.Fatalf("lease: got %d, %v; want %d", len(leased), err, n)
	}
	var ends []ledger.Completion
	for _, d := range leased {
		ends = append(ends, ledger.Completion{LeaseID: d.LeaseID(), State: notifier.StateSent, Called: true, Attempt: ledger.Attempt{Outcome: notifier.OutcomeSent}})
	}
	if _, err := l.Complete(t.Context(), "me", ends); err != nil {
		t.Fatal(err)
	}
}

func TestRetention_KeepsDaysBeyondTheDefaultPeriod(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	execSQL(t, url, `SELECT make_partitions(current_date - n, current_date - n) FROM unnest(ARRAY[100, 400]) n`)
	jobs := openTestLedger(t, url).Retention(0, 365*24*time.Hour, slog.New(slog.DiscardHandler))
	if err := ledgertest.RunJobs(t.Context(), jobs); err != nil {
		t.Fatal(err)
	}
	const kept = `SELECT n::text FROM unnest(ARRAY[100, 400]) n WHERE to_regclass('notification' || to_char(current_date - n, '_YYYYMMDD')) IS NOT NULL`
	if got := strings.Join(selectStrings(t, url, kept), " "); got != "100" {
		t.Errorf("got %q as the ages of the remaining days, want only 100", got)
	}
}

// An embedded engine of 0.21.0 deleted nothing, so its ledger can have records of any age.
func TestRetention_DefaultSparesALedgerWithOlderRecords(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		age    int
		keep   time.Duration
		spared bool
	}{
		"100 days, no period":  {100, 0, true},
		"93 days, no period":   {93, 0, false},
		"100 days, period set": {100, postgres.DefaultRetention, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := privateDatabase(t)
			past := openTestLedger(t, url, postgres.WithClock(func() time.Time { return time.Now().AddDate(0, 0, -tc.age) }))
			in := newIntents("k", 1, notifier.OrderSendFirst)
			in[0].ExpiresAt = time.Time{}
			if _, err := past.Accept(t.Context(), in); err != nil {
				t.Fatal(err)
			}
			leaseAndComplete(t, past, 1)

			l := openTestLedger(t, url)
			if err := ledgertest.RunJobs(t.Context(), l.Housekeeping()); err != nil {
				t.Fatal(err)
			}
			err := ledgertest.RunJobs(t.Context(), l.Retention(0, tc.keep, slog.New(slog.DiscardHandler)))
			if hasAdvice := err != nil && strings.Contains(err.Error(), "RecordsKept"); hasAdvice != tc.spared {
				t.Errorf("got %v, want advice to set a period: %v", err, tc.spared)
			}
			if kept, err := l.Used(t.Context()); err != nil || kept != tc.spared {
				t.Errorf("notification kept: got %v, %v, want %v", kept, err, tc.spared)
			}
		})
	}
}

func TestRetention_DefaultContinuesBesideADistantReminder(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	openAt := func(days int) *postgres.Ledger {
		return openTestLedger(t, url, postgres.WithClock(func() time.Time { return time.Now().AddDate(0, 0, days) }))
	}
	in := newIntents("k", 1, notifier.OrderSendFirst)
	in[0].ExpiresAt = time.Time{}
	if _, err := openAt(-100).Accept(t.Context(), in); err != nil {
		t.Fatal(err)
	}
	for _, days := range []int{-7, 0} {
		if err := ledgertest.RunJobs(t.Context(), openAt(days).Retention(0, 0, slog.New(slog.DiscardHandler))); err != nil {
			t.Errorf("a start at the age of %d days: %v", 100+days, err)
		}
	}
}
