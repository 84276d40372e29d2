package postgres_test

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/usage"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

// heldDay is a ledger whose first day is 300 days ago. It runs with the nodes' privileges.
type heldDay struct {
	*postgres.Ledger
	t     *testing.T
	url   string
	clock *skewedClock
}

const (
	oneDay        = 24 * time.Hour
	heldRetention = 30 * oneDay
)

func newHeldDay(t *testing.T) *heldDay {
	noon := time.Now().UTC().Truncate(oneDay).Add(oneDay/2 - 300*oneDay)
	h := &heldDay{t: t, url: privateDatabase(t), clock: &skewedClock{time.Until(noon)}}
	h.Ledger = openTestLedger(t, nodeRoleURL(t, h.url), postgres.WithClock(h.clock.now))
	return h
}

// accept stores a notification that is due after a delay, and whose key is kept for keep after that.
func (h *heldDay) accept(recipient string, delay, keep time.Duration) notifier.DeliveryID {
	h.t.Helper()
	in := newIntents(recipient, 1, notifier.OrderSendFirst)
	in[0].Recipient, in[0].SendAt, in[0].ExpiresAt, in[0].KeepFor = recipient, h.clock.now().Add(delay), time.Time{}, keep
	stored, err := h.Accept(h.t.Context(), in)
	if err != nil {
		h.t.Fatal(err)
	}
	return notifier.DeliveryID{Notification: stored[0].ID}
}

// enforce advances the clock and runs all retention jobs. want lists the recipients that remain, newest first.
func (h *heldDay) enforce(elapsed time.Duration, want ...string) (calls int) {
	h.t.Helper()
	h.clock.add(elapsed)
	// Housekeeping would also create a week of partitions, which is slow.
	execSQL(h.t, h.url, `DELETE FROM idem WHERE keep_until <= '`+h.clock.now().Format(time.RFC3339Nano)+`'`)
	_, _, err := h.TryDrop(h.t.Context(), heldRetention)
	for more := true; more && err == nil; calls++ {
		more, err = h.ExpireRecords(h.t.Context(), heldRetention)
	}
	if err := errors.Join(err, ledgertest.RunJobs(h.t.Context(), h.RecordRetention(heldRetention))); err != nil {
		h.t.Fatal(err)
	}
	if diff := cmp.Diff(want, searchRecipients(h.t, h.Ledger, notifier.Filter{})); diff != "" {
		h.t.Fatalf("remaining (-want +got):\n%s", diff)
	}
	checkInvariants(h.t, h.Ledger)
	return calls
}

// index adds a segment for the latest notifications to the search index.
func (h *heldDay) index() {
	h.t.Helper()
	h.clock.add(2 * time.Hour)
	if err := ledgertest.RunJobs(h.t.Context(), h.Housekeeping()); err != nil {
		h.t.Fatal(err)
	}
}

func (h *heldDay) count(from string) (n int) {
	h.t.Helper()
	if err := connectDirectly(h.t, h.url).QueryRow(h.t.Context(), `SELECT count(*) FROM `+from).Scan(&n); err != nil {
		h.t.Fatal(err)
	}
	return n
}

// A reminder keeps only its own rows, and its day is dropped after it.
func TestExpireRecords_HeldDay(t *testing.T) {
	t.Parallel()
	h := newHeldDay(t)
	acceptAndComplete(t, h.Ledger, "sent", notifier.StateSent)
	h.accept("long key", 0, 60*oneDay)
	leaseAndComplete(t, h.Ledger, 1)
	h.accept("reminder", 100*oneDay, oneDay)
	cancelled := h.accept("cancelled", 80*oneDay, oneDay)
	if _, err := h.CancelMany(t.Context(), "shop", []notifier.DeliveryID{cancelled}, notifier.Cancellation{Reason: notifier.ReasonCaller, By: "app"}); err != nil {
		t.Fatal(err)
	}
	h.index()
	h.enforce(2*oneDay, "cancelled", "reminder", "long key", "sent")
	acceptAndComplete(t, h.Ledger, "later day", notifier.StateSent)
	h.index()
	if err := h.AddTallies(t.Context(), "me", 1, sentTally(h.clock.now(), 1)); err != nil {
		t.Fatal(err)
	}
	h.enforce(27*oneDay, "later day", "cancelled", "reminder", "long key", "sent")

	h.enforce(5*oneDay, "cancelled", "reminder", "long key")
	if segments, tallies := h.count("directory WHERE page = 0"), h.count("tally"); segments != 1 || tallies != 0 {
		t.Errorf("got %d index segments and %d tallies, want only the held day's segment", segments, tallies)
	}
	if got := searchRecipients(t, h.Ledger, notifier.Filter{Recipient: "reminder"}); len(got) != 1 {
		t.Errorf("a search by recipient found %v, want the reminder", got)
	}
	if calls := h.enforce(20*oneDay, "cancelled", "reminder", "long key"); calls != 1 {
		t.Errorf("got %d calls, want no pass before a key expires", calls)
	}
	h.enforce(8*oneDay, "cancelled", "reminder")
	h.enforce(21*oneDay, "reminder")
	if n := h.count("evidence"); n != 0 {
		t.Errorf("%d rows of evidence remain", n)
	}
	h.clock.add(17*oneDay + time.Minute)
	leaseAndComplete(t, h.Ledger, 1)
	h.enforce(time.Hour, "reminder")
	h.enforce(heldRetention, "reminder")
	h.enforce(oneDay)
	if n := h.count("held_day"); n != 0 {
		t.Errorf("%d days are still held", n)
	}
}

// A notification without an idempotency key stays while it is locked or unfinished, and for the retention period after that.
func TestExpireRecords_KeepsRedrives(t *testing.T) {
	t.Parallel()
	h := newHeldDay(t)
	acceptAndComplete(t, h.Ledger, "dead", notifier.StateDead)
	page, err := h.Search(t.Context(), notifier.Search{Tenant: "shop", Limit: 1})
	if err != nil {
		t.Fatal(err)
	}
	h.accept("reminder", 200*oneDay, oneDay)
	h.enforce(2*oneDay, "reminder", "dead")

	tx, err := connectDirectly(t, h.url).Begin(t.Context())
	if err == nil {
		_, err = tx.Exec(t.Context(), `UPDATE notification SET repeats = repeats WHERE recipient = 'dead'`)
	}
	if err != nil {
		t.Fatal(err)
	}
	h.enforce(40*oneDay, "reminder", "dead")
	if err := tx.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := action.Only(h.RedriveMany(t.Context(), "shop", []notifier.DeliveryID{{Notification: page.IDs[0]}}, notifier.Redrive{ExpiresAt: h.clock.now().Add(10 * oneDay)})); err != nil {
		t.Fatal(err)
	}
	h.enforce(2*oneDay, "reminder", "dead")
	h.clock.add(oneDay)
	leaseAndComplete(t, h.Ledger, 1)
	h.enforce(time.Hour, "reminder", "dead")
	h.enforce(heldRetention, "reminder", "dead")
	h.enforce(oneDay+time.Hour, "reminder")
}

func TestUsage_CountsRemindersUntilRetentionEnds(t *testing.T) {
	t.Parallel()
	h := newHeldDay(t)
	acceptAndComplete(t, h.Ledger, "sent", notifier.StateSent)
	h.accept("reminder", 180*oneDay, oneDay)
	h.clock.add(180*oneDay + time.Minute)
	q := usage.Query{AllTenants: true, Since: h.clock.now().Add(-oneDay), Until: h.clock.now().Add(oneDay)}
	leaseAndComplete(t, h.Ledger, 1)
	h.enforce(20*oneDay, "reminder")
	var attempts int64
	err := h.CountUsage(t.Context(), &q, notifier.ID{}, notifier.NewID(q.Until, 0, [8]byte{}), func(c usage.Count) { attempts += c.Attempts })
	if err != nil || attempts != 1 {
		t.Errorf("got %d attempts, %v; want the reminder", attempts, err)
	}
	h.enforce(11 * oneDay)
}

// A day with outcomes after midnight waits for them, and none of its rows is deleted singly.
func TestDrop_TakesAnOrdinaryDayWhole(t *testing.T) {
	t.Parallel()
	h := newHeldDay(t)
	acceptAndComplete(t, h.Ledger, "sent", notifier.StateSent)
	h.accept("next day", oneDay, oneDay)
	h.clock.add(oneDay + time.Minute)
	leaseAndComplete(t, h.Ledger, 1)
	h.enforce(heldRetention, "next day", "sent")
	h.clock.add(oneDay)
	if more, err := h.ExpireRecords(t.Context(), heldRetention); more || err != nil {
		t.Errorf("got %v, %v; want no pass before the drop", more, err)
	}
	h.enforce(0)
}

func TestAudit_TooFewLocksForHeldDays(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	execSQL(t, url, `DO $$ BEGIN FOR i IN 10..280 LOOP
		EXECUTE format('CREATE TABLE old_%s PARTITION OF notification FOR VALUES FROM (%L) TO (%L)', i, day_bound(current_date - i), day_bound(current_date - i + 1));
	END LOOP; END $$`)
	if got, err := openTestLedger(t, url).Audit(t.Context()); err != nil || len(got) != 1 || got[0].Setting != "max_locks_per_transaction" {
		t.Errorf("got %v, %v; want a warning about max_locks_per_transaction", got, err)
	}
}
