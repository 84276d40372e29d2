package sqlite

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit"
)

// acceptAndMarkSent accepts intents and ends them as sent, with the address in the provider's response.
func acceptAndMarkSent(t *testing.T, l *Ledger, intents ...ledger.Intent) (ids []notifier.ID) {
	t.Helper()
	for i := range intents {
		intents[i].Lease = ledger.FirstLease{Owner: "me", Count: 1}
	}
	stored, err := l.Accept(t.Context(), intents)
	requireNoError(t, err)
	var ends []ledger.Completion
	for _, s := range stored {
		ids = append(ids, s.ID)
		ends = append(ends, ledger.Completion{LeaseID: s.Leased[0].LeaseID(), State: notifier.StateSent, Called: true,
			Attempt: ledger.Attempt{Outcome: notifier.OutcomeSent, ProviderStatus: s.Leased[0].Address.Value}})
	}
	_, err = l.Complete(t.Context(), "me", ends)
	requireNoError(t, err)
	return ids
}

// Erasing in random order makes SQLite move the remaining rows between pages.
func TestErase_LeavesNoCopiesInTheFiles(t *testing.T) {
	t.Parallel()
	path, random := filepath.Join(t.TempDir(), "notifier.db"), rand.New(rand.NewPCG(1, 2))
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	defer l.Close()
	intents := make([]ledger.Intent, 3000)
	for i := range intents {
		in := newIntent(strconv.Itoa(i))
		in.Recipient, in.Deliveries[0].Address.Value = fmt.Sprintf("PRIVATE-r%d.", i), fmt.Sprintf("PRIVATE-a%d.", i)
		in.Deliveries[0].Content = []byte(strings.Repeat(fmt.Sprintf("PRIVATE-c%d.", i)+strings.Repeat(" ", 80), 1+random.IntN(1<<random.IntN(8))))
		intents[i] = in
	}
	ids, erased := acceptAndMarkSent(t, l, intents...), map[string]bool{}
	for numbers := range slices.Chunk(random.Perm(len(ids)), 750) {
		var batch []notifier.ID
		for _, i := range numbers {
			batch, erased[strconv.Itoa(i)] = append(batch, ids[i]), true
		}
		_, err := l.Erase(t.Context(), batch, "")
		requireNoError(t, err)
		requireNoError(t, l.Scrub(t.Context()))
		var left []string
		for _, name := range []string{path, path + "-wal"} {
			file, err := os.ReadFile(name)
			requireNoError(t, err)
			for _, m := range regexp.MustCompile(`PRIVATE-.(\d+)\.`).FindAllSubmatch(testkit.WithDecompressed(file), -1) {
				if erased[string(m[1])] {
					left = append(left, string(m[0]))
				}
			}
		}
		if len(left) > 0 {
			t.Errorf("after %d erasures, the files contain %q", len(erased), slices.Compact(left))
		}
	}
}

func TestScrub_FailsWhileAReaderNeedsTheLog(t *testing.T) {
	t.Parallel()
	l, err := Open(t.Context(), filepath.Join(t.TempDir(), "notifier.db"))
	requireNoError(t, err)
	defer l.Close()
	tx, err := l.reads.BeginTx(t.Context(), nil)
	requireNoError(t, err)
	requireNoError(t, tx.QueryRow(`SELECT count(*) FROM outcome`).Scan(new(int)))
	acceptAndMarkSent(t, l, newIntent("k"))
	ctx, cancel := context.WithTimeout(t.Context(), 2*scrubWait)
	defer cancel()
	if l.Scrub(ctx) == nil {
		t.Error("got no error")
	}
	requireNoError(t, tx.Rollback())
	requireNoError(t, l.Scrub(t.Context()))
}

// Scrub blocks writes now and then for readers that come and go, but never for one that stays.
func TestScrub_BlocksWritesOnlyForShortReads(t *testing.T) {
	t.Parallel()
	for _, longRead := range []bool{true, false} {
		l, err := Open(t.Context(), filepath.Join(t.TempDir(), "notifier.db"))
		requireNoError(t, err)
		defer l.Close()
		requireNoError(t, l.writeAndWait(t.Context(), func(w *writer) error {
			<-w.suppressions.loaded // the last of Open's background reads, which would count as a long one
			return nil
		}))
		beginRead := func() (end func() error) {
			tx, err := l.reads.BeginTx(t.Context(), nil)
			requireNoError(t, err)
			requireNoError(t, tx.QueryRow(`SELECT count(*) FROM outcome`).Scan(new(int)))
			return tx.Rollback
		}
		var pace scrubPace
		var blocked time.Duration
		endRead := beginRead()
		for i := range 2 * scrubTries {
			acceptAndMarkSent(t, l, newIntent(fmt.Sprint("k", i)))
			done, copied, err := l.truncateLog(t.Context(), 0)
			if done || err != nil {
				t.Fatalf("got %v, %v; want the log kept for the reader", done, err)
			}
			blocked += pace.nextWait(copied)
			if !longRead {
				requireNoError(t, endRead())
				endRead = beginRead()
			}
		}
		requireNoError(t, endRead())
		if (blocked == 0) != longRead {
			t.Errorf("with a long read = %v, writes were blocked for up to %s", longRead, blocked)
		}
	}
}

// A retention job takes small batches when there is little traffic, and larger ones to keep up with more.
func TestRetention_BatchFollowsTheTraffic(t *testing.T) {
	t.Parallel()
	w := &writer{now: time.UnixMilli(1), ids: idGenerator{ms: 1}, retentionMarks: map[string]int64{}}
	for _, tc := range []struct{ accepted, want int }{{0, minRetentionBatch}, {10, 40}, {5000, maxRetentionBatch}, {1, minRetentionBatch}} {
		w.next += int64(tc.accepted)
		for _, job := range []string{"content", "records"} {
			if got := w.nextRetentionBatch(job); got != tc.want {
				t.Errorf("%s after %d deliveries: got a batch of %d, want %d", job, tc.accepted, got, tc.want)
			}
		}
	}
	w.now = w.now.Add(time.Minute)
	if got := w.nextRetentionBatch("content"); got != maxRetentionBatch {
		t.Errorf("idle: got a batch of %d, want %d", got, maxRetentionBatch)
	}
}

func TestExpireRecords_TrimsTheTalliesOfEveryTenant(t *testing.T) {
	t.Parallel()
	const tenants, day = 120, 24 * time.Hour
	l, err := Open(t.Context(), filepath.Join(t.TempDir(), "notifier.db"))
	requireNoError(t, err)
	defer l.Close()
	var tallies []ledger.TenantTally
	for i := range tenants {
		for age := range 8 {
			from := time.Now().Add(-time.Duration(age) * day)
			tallies = append(tallies, ledger.TenantTally{Tenant: fmt.Sprint("t", i), Tally: ledger.Tally{From: from, Count: 1}})
		}
	}
	requireNoError(t, l.AddTallies(t.Context(), "me", 1, tallies))
	for _, days := range []int{7, 1} {
		for more := true; more; {
			more, err = l.ExpireRecords(t.Context(), time.Duration(days)*day-day/2)
			requireNoError(t, err)
		}
		var got int
		requireNoError(t, l.reads.QueryRow(`SELECT count(*) FROM tally`).Scan(&got))
		if want := tenants * days * len(ledger.TallySpans); got != want {
			t.Errorf("%d days: %d tallies remain, want %d", days, got, want)
		}
	}
}

func TestExpireRecords_KeepsLiveKeysAndUnfinishedDeliveries(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	path, now := filepath.Join(t.TempDir(), "notifier.db"), time.Now()
	var l *Ledger
	// after reopens the ledger with its clock advanced by d, expires records and checks which remain.
	after := func(d time.Duration, want ...notifier.ID) {
		t.Helper()
		if l != nil {
			requireNoError(t, l.Close())
		}
		now = now.Add(d)
		var err error
		l, err = Open(t.Context(), path, WithClock(func() time.Time { return now }))
		requireNoError(t, err)
		requireNoError(t, l.flushDirectory(t.Context()))
		for more := true; more; {
			more, err = l.ExpireRecords(t.Context(), day)
			requireNoError(t, err)
		}
		page, err := l.Search(t.Context(), notifier.Search{Tenant: "shop", Filter: notifier.Filter{Recipient: "u_1"}, Limit: 9})
		if wrong := l.Check(t.Context()); err != nil || len(wrong) > 0 || !slices.Equal(page.IDs, want) {
			t.Fatalf("got %v, %v, %q, want %v", page.IDs, err, wrong, want)
		}
	}
	keyed := func(key string, window time.Duration) ledger.Intent {
		in := newIntent(key)
		in.Recipient, in.KeepFor = "u_1", window
		in.Attachments = []notifier.Attachment{{Content: make([]byte, retentionBytes+1)}}
		return in
	}
	after(0)
	defer func() { requireNoError(t, l.Close()) }()
	ids := acceptAndMarkSent(t, l, keyed("reused", time.Hour), keyed("long", 5*day))
	open, err := l.Accept(t.Context(), []ledger.Intent{keyed("open", time.Hour)})
	requireNoError(t, err)
	requireNoError(t, l.AddTallies(t.Context(), "me", 1, []ledger.TenantTally{{Tenant: "a", Tally: ledger.Tally{From: now}}, {Tenant: "b", Tally: ledger.Tally{From: now}}}))
	after(day/2, open[0].ID, ids[1], ids[0])
	reused := acceptAndMarkSent(t, l, keyed("reused", 4*day))[0]
	after(3*day, reused, open[0].ID, ids[1])
	if got, err := l.Accept(t.Context(), []ledger.Intent{keyed("reused", 0), keyed("long", 0)}); err != nil || !got[0].Replayed || !got[1].Replayed {
		t.Fatalf("got %+v, %v, want two replays", got, err)
	}
	after(2*day, open[0].ID)
	_, err = l.CancelMany(t.Context(), "shop", []notifier.DeliveryID{{Notification: open[0].ID}}, notifier.Cancellation{Reason: notifier.ReasonCaller, By: "ann"})
	requireNoError(t, err)
	after(2 * day)
	for _, table := range []string{"idem", "notification", "delivery", "outcome", "evidence", "attachment", "tally", "retention_deferred"} {
		var n int
		if err := l.reads.QueryRow(`SELECT count(*) FROM ` + table).Scan(&n); err != nil || n > 0 {
			t.Errorf("%s has %d rows, %v", table, n, err)
		}
	}
	after(0)
	after(0, acceptAndMarkSent(t, l, keyed("long", time.Hour))...)
	after(2 * day)
}
