package sqlite

import (
	"context"
	"errors"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/compression"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

func openTestLedger(t *testing.T) *Ledger {
	t.Helper()
	l, err := Open(t.Context(), filepath.Join(t.TempDir(), "notifier.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := l.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return l
}

func newIntent(key string) ledger.Intent {
	return ledger.Intent{
		Tenant: "shop", Key: key, Type: "t", Order: notifier.OrderSendFirst, KeepFor: time.Hour,
		Deliveries: []notifier.Delivery{{Lane: notifier.Lane{Channel: notifier.ChannelEmail, Account: "main", Priority: notifier.PriorityNormal}}},
	}
}

func blockWriter(t *testing.T, l *Ledger) (release func()) {
	t.Helper()
	started, free := make(chan struct{}), make(chan struct{})
	ended := make(chan error, 1)
	go func() {
		ended <- l.writeAndWait(context.Background(), func(*writer) error {
			close(started)
			<-free
			return nil
		})
	}()
	<-started
	return func() {
		close(free)
		if err := <-ended; err != nil {
			t.Errorf("the operation that held the writer: %v", err)
		}
	}
}

func TestWriter_SyncsEveryCommit(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t)
	const full = 2 // https://www.sqlite.org/pragma.html#pragma_synchronous
	var got, journal row
	err := l.writeAndWait(t.Context(), func(w *writer) (err error) {
		if got, err = w.queryRow("PRAGMA synchronous"); err != nil {
			return err
		}
		journal, err = w.queryRow("PRAGMA journal_mode")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if got.int(0) != full || journal.str(0) != "wal" {
		t.Errorf("synchronous is %d and the journal is %q; want %d and wal", got.int(0), journal.str(0), full)
	}
}

func TestWriter_OperationsThatWaitShareACommit(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t)
	// Accepts that arrive during a commit share the next one, regardless of scheduling.
	const n = 200
	before := l.Commits()
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			if _, err := l.Accept(t.Context(), []ledger.Intent{newIntent(strconv.Itoa(i))}); err != nil {
				t.Errorf("accept: %v", err)
			}
		})
	}
	all.Wait()
	if got := l.Commits() - before; got == 0 || got > n/2 {
		t.Errorf("%d acceptances took %d commits, want them shared", n, got)
	}
}

func TestWriter_ReadingCommitsNothing(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t)
	before := l.Commits()
	if _, err := l.Lease(t.Context(), newIntent("").Deliveries[0].Lane, 10, "me"); err != nil {
		t.Fatal(err)
	}
	first := l.Commits() // the Lease above committed, because it created the lane
	for range 3 {
		if _, err := l.Lease(t.Context(), newIntent("").Deliveries[0].Lane, 10, "me"); err != nil {
			t.Fatal(err)
		}
		if _, err := l.Sweep(t.Context(), 10, false); err != nil {
			t.Fatal(err)
		}
		requireNoError(t, ledgertest.RunJobs(t.Context(), l.Housekeeping()))
	}
	if l.Commits() != first || first > before+1 {
		t.Errorf("%d commits for nothing", l.Commits()-first)
	}
}

func TestWriter_FailedOperationIsIsolated(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t)
	bad := errors.New("bad")
	group := make([]*op, 5)
	for i := range group {
		key := strconv.Itoa(i)
		group[i] = &op{done: make(chan struct{}), run: func(w *writer) error {
			in := newIntent(key)
			_, err := w.acceptIntent(&in, make([]compression.Value, 1))
			if err == nil && key == "2" {
				err = bad // fail after writing
			}
			return err
		}}
	}
	// Running the group inside an operation gives the test exclusive use of the writer.
	err := l.writeAndWait(t.Context(), func(w *writer) error {
		if _, err := w.exec("COMMIT"); err != nil {
			return err
		}
		l.commitGroup(w, group)
		return w.begin()
	})
	if err != nil {
		t.Fatal(err)
	}
	for i, o := range group {
		<-o.done
		if want := i == 2; errors.Is(o.err, bad) != want {
			t.Errorf("operation %d: got %v", i, o.err)
		}
		_, err := l.ByKey(t.Context(), "shop", strconv.Itoa(i))
		if stored := err == nil; stored == (i == 2) {
			t.Errorf("operation %d: stored %v", i, stored)
		}
	}
	for _, wrong := range append(l.Check(t.Context()), l.CheckQueueCounts(t.Context())...) {
		t.Errorf("check: %s", wrong)
	}
}

func TestWriter_OutcomeRowIsUnique(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t)
	in := newIntent("k")
	in.Lease = ledger.FirstLease{Owner: "me", Count: 1}
	s, err := l.Accept(t.Context(), []ledger.Intent{in, newIntent("other")})
	if err != nil {
		t.Fatal(err)
	}
	h := s[0].Leased[0].LeaseID()
	done := ledger.Completion{LeaseID: h, State: notifier.StateSent}
	if _, err := l.Complete(t.Context(), "me", []ledger.Completion{done}); err != nil {
		t.Fatal(err)
	}
	// Insert a queue row for a finished delivery. The outcome table's primary key must reject a second outcome.
	err = l.writeAndWait(t.Context(), func(w *writer) error {
		_, err := w.exec(`INSERT INTO queue SELECT o.nid, o.ordinal, o.d, q.lane, q.send_order, 0, 'leased', '', 0, 1, NULL, 'me', '', 0, 0, 0, q.expires_at, 0, 0, 0, ''
			FROM outcome o, queue q`)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if wrong := l.Check(t.Context()); len(wrong) == 0 {
		t.Error("check saw nothing")
	}
	if _, err := l.Complete(t.Context(), "me", []ledger.Completion{done}); err == nil || !strings.Contains(err.Error(), "UNIQUE") {
		t.Errorf("got %v, want the table's key to refuse it", err)
	}
}

func TestWriter_ContextEndsWhileQueued(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t)
	release := blockWriter(t, l)
	ctx, cancel := context.WithCancel(t.Context())
	answered := make(chan error, 1)
	go func() {
		_, err := l.Accept(ctx, []ledger.Intent{newIntent("k")})
		answered <- err
	}()
	cancel()
	if err := <-answered; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want canceled", err)
	}
	release()
	if _, err := l.ByKey(t.Context(), "shop", "k"); err == nil {
		t.Error("what was taken out of the queue was written")
	}
}

func TestWriter_ContextEndsWhileItWrites(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t)
	ctx, cancel := context.WithCancel(t.Context())
	err := l.writeAndWait(ctx, func(w *writer) error {
		cancel()
		in := newIntent("k")
		_, err := w.acceptIntent(&in, make([]compression.Value, 1))
		return err
	})
	if err != nil {
		t.Errorf("got %v, want the commit's answer", err)
	}
	if _, err := l.ByKey(t.Context(), "shop", "k"); err != nil {
		t.Errorf("not written: %v", err)
	}
}

func TestClose_LaterOperationsAreRefused(t *testing.T) {
	t.Parallel()
	l, err := Open(t.Context(), filepath.Join(t.TempDir(), "notifier.db"))
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := l.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	}
	if _, err := l.Accept(t.Context(), []ledger.Intent{newIntent("k")}); !errors.Is(err, ErrClosed) {
		t.Errorf("got %v, want ErrClosed", err)
	}
}

func TestWriter_EndsATransactionThatWasLeftOpen(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t)
	err := l.writeAndWait(t.Context(), func(w *writer) error {
		return w.begin() // rolls back the open transaction and starts another
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.Accept(t.Context(), []ledger.Intent{newIntent("k")}); err != nil {
		t.Error(err)
	}
}

// A group waits for another program's lock once, and not once more for each operation.
func TestCommitGroup_LockedByAnotherProgram(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	defer l.Close()
	other, err := openConn(path, "")
	requireNoError(t, err)
	defer other.close()
	requireNoError(t, other.execScript(`BEGIN IMMEDIATE`))

	group := []*op{{done: make(chan struct{})}, {done: make(chan struct{})}}
	requireNoError(t, l.submitAndWait(t.Context(), l.direct, func(w *writer) error {
		err := w.setBusyTimeout(0)
		l.commitGroup(w, group)
		return err
	}))
	if group[0].err == nil || !errors.Is(group[1].err, group[0].err) {
		t.Errorf("got %v and %v, want both to have the error of a single transaction", group[0].err, group[1].err)
	}
}
