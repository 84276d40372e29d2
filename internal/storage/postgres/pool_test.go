package postgres

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/job"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// openAsRole opens a ledger as a new role, which is subject to connection limits. admin runs statements as the superuser.
func openAsRole(t *testing.T) (l *Ledger, admin func(sql string)) {
	t.Helper()
	url := servertest.SharedPostgres(t).Database(t)
	if _, err := Migrate(t.Context(), url); err != nil {
		t.Fatal(err)
	}
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(context.Background()) })
	admin = func(sql string) {
		t.Helper()
		if _, err := conn.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	role := "limited_" + conn.Config().Database
	admin(`CREATE ROLE ` + role + ` LOGIN IN ROLE ` + conn.Config().User)
	if l, err = Open(t.Context(), url+"&user="+role); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l, admin
}

// callsOf returns every way of using a pool.
func callsOf(ctx context.Context, p *pool) map[string]func() error {
	return map[string]func() error{
		"Exec": func() error {
			_, err := p.Exec(ctx, `SELECT 1`)
			return err
		},
		"Query": func() error {
			rows, _ := p.Query(ctx, `SELECT 1`) // CollectRows returns the error
			_, err := pgx.CollectRows(rows, pgx.RowTo[int])
			return err
		},
		"QueryRow": func() error { return p.QueryRow(ctx, `SELECT 1`).Scan(new(int)) },
		"SendBatch": func() error {
			return p.SendBatch(ctx, &pgx.Batch{QueuedQueries: []*pgx.QueuedQuery{{SQL: `SELECT 1`}}}).Close()
		},
		"BeginTx": func() error {
			return pgx.BeginTxFunc(ctx, p, pgx.TxOptions{AccessMode: pgx.ReadOnly}, func(pgx.Tx) error { return nil })
		},
	}
}

func TestPool_AtTheConnectionLimit(t *testing.T) {
	t.Parallel()
	l, admin := openAsRole(t)
	if reportsLimit(t, l) {
		t.Error("the limit is reported before it is reached")
	}
	admin(`ALTER ROLE ` + l.currentUser() + ` CONNECTION LIMIT 0`)
	testkit.Eventually(t, "no connection is being opened", func() bool { return l.hot.conns.Stat().ConstructingConns() == 0 })
	busy := l.hot.conns.AcquireAllIdle(t.Context())
	for _, c := range busy {
		defer c.Release()
	}

	var waiting sync.WaitGroup
	for name, call := range callsOf(t.Context(), l.hot) {
		waiting.Go(func() {
			if err := call(); err != nil {
				t.Errorf("%s did not wait for the open connection: %v", name, err)
			}
		})
	}
	testkit.Eventually(t, "Postgres refuses a connection", func() bool { return l.hot.limit.reachedWithin(time.Hour) })
	busy[0].Release()
	waiting.Wait()
	if !reportsLimit(t, l) {
		t.Error("the limit is not reported")
	}

	resetPools(l.hot)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	for name, call := range callsOf(ctx, l.hot) {
		if err := call(); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s without any connection: got %v, want a timeout", name, err)
		}
	}
	admin(`ALTER ROLE ` + l.currentUser() + ` CONNECTION LIMIT -1`)
	if err := l.Probe(t.Context()); err != nil || len(l.hot.searches) > 0 {
		t.Errorf("after the limit was lifted: got %v and %d searches", err, len(l.hot.searches))
	}
}

func TestListings_LeaveAConnection(t *testing.T) {
	t.Parallel()
	l, _ := openAsRole(t)
	var occupied pooledConn
	for range readConnections - 1 {
		var err error
		if occupied, err = l.reads.Acquire(t.Context()); err != nil {
			t.Fatal(err)
		}
		defer occupied.Release()
	}
	if err := l.reads.Ping(job.InBackground(t.Context())); err != nil {
		t.Errorf("a periodic job waited for listings: %v", err)
	}
	ledgertest.CheckListingLimit(t, l, occupied.Release)
}

// The API recovers from panics, so a panic must not cost the node a connection.
func TestTransactions_Panic(t *testing.T) {
	t.Parallel()
	l, _ := openAsRole(t)
	var tx pgx.Tx
	fail := func(open pgx.Tx, _ time.Time) error {
		tx = open
		panic("bug")
	}
	for name, run := range map[string]func() error{
		"write": func() error { return l.inTransaction(t.Context(), fail) },
		"search": func() error {
			return l.inSearchTransaction(t.Context(), pgx.TxOptions{}, func(open pgx.Tx, now time.Time, _ bool) error { return fail(open, now) })
		},
	} {
		func() {
			defer func() { _ = recover() }()
			t.Fatalf("%s: got %v, want a panic", name, run())
		}()
		if err := tx.Rollback(t.Context()); !errors.Is(err, pgx.ErrTxClosed) {
			t.Errorf("%s: the transaction was still open", name)
		}
	}
}
