package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/notifier/notifier/internal/storage/job"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// startSessionPooler returns the URL of a new ledger behind a PgBouncer with the given number of server connections.
func startSessionPooler(t *testing.T, size int) string {
	t.Helper()
	server := servertest.SharedPostgres(t)
	url := server.Database(t)
	if _, err := Migrate(t.Context(), url); err != nil {
		t.Fatal(err)
	}
	return servertest.NewPgBouncer(t, server, "pool_mode = session", fmt.Sprint("default_pool_size = ", size)).URL(url)
}

func openNode(t *testing.T, url string) *Ledger {
	t.Helper()
	l, err := Open(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l
}

// occupy takes n connections, until the test ends or release is called.
func occupy(ctx context.Context, t *testing.T, p *pool, n int32) (release func()) {
	t.Helper()
	var taken []pooledConn
	release = func() {
		for _, c := range taken {
			c.Release()
		}
	}
	t.Cleanup(release)
	for range n {
		c, err := p.Acquire(ctx)
		if err != nil {
			t.Fatal(err)
		}
		taken = append(taken, c)
	}
	return release
}

func reportsLimit(t *testing.T, l *Ledger) bool {
	t.Helper()
	weaknesses, err := l.Audit(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(weaknesses, func(w Weakness) bool { return w.Setting == "max_connections" })
}

func TestSessionPooler_FitsThreeNodes(t *testing.T) {
	t.Parallel()
	url := startSessionPooler(t, 15)
	for node := range 3 {
		l := openNode(t, url)
		for _, p := range []*pool{l.hot, l.urgentReads} {
			release := occupy(t.Context(), t, p, p.conns.Stat().MaxConns())
			release()
		}
		if reportsLimit(t, l) {
			t.Errorf("node %d reports the connection limit", node)
		}
	}
	if _, err := Open(t.Context(), url); err == nil || !strings.Contains(err.Error(), "5 behind a session pooler") {
		t.Errorf("a fourth node: got %v, want the number of connections that it needs", err)
	}
}

func TestSessionPooler_Full(t *testing.T) {
	t.Parallel()
	url := startSessionPooler(t, 4)
	l := openNode(t, url)
	other := openNode(t, url)
	release := occupy(t.Context(), t, l.hot, 1)
	result := make(chan error, 1)
	go func() { result <- l.hot.Ping(t.Context()) }()
	testkit.Eventually(t, "the pool tries to grow", l.hot.limit.growing.Load)
	testkit.Eventually(t, "its login is held", func() bool { return l.hot.conns.Stat().ConstructingConns() > 0 })
	release()
	if err := <-result; err != nil {
		t.Errorf("the call did not take the open connection: %v", err)
	}
	testkit.Eventually(t, "the limit is reported", func() bool { return reportsLimit(t, l) })

	resetPools(other.hot, other.reads)
	release = occupy(t.Context(), t, l.hot, sessionHotConnections)
	release()
	l.hot.limit.last.Store(&refusedConnection{at: time.Now().Add(-limitReportTime)})
	if reportsLimit(t, l) {
		t.Error("the limit is still reported long after the last refusal")
	}
}

func TestSessionPooler_ReportsAFailedLogin(t *testing.T) {
	t.Parallel()
	l := openNode(t, startSessionPooler(t, 5))
	occupy(t.Context(), t, l.hot, 1)
	l.login.Store(&login{user: "dropped"})
	if _, ok := errors.AsType[*pgconn.ConnectError](l.hot.Ping(t.Context())); !ok || l.hot.limit.reachedWithin(time.Hour) {
		t.Error("want the login's error, and no report of the connection limit")
	}
}

func TestSessionPooler_BackgroundWorkLeavesAConnection(t *testing.T) {
	t.Parallel()
	l := openNode(t, startSessionPooler(t, 5))
	release := occupy(job.InBackground(t.Context()), t, l.hot, sessionHotConnections-1)
	if err := l.Probe(t.Context()); err != nil {
		t.Errorf("a write beside slow jobs: %v", err)
	}
	another := job.Job{Timeout: 100 * time.Millisecond, Run: job.SingleBatch(l.Probe)}
	if _, err := another.RunOnce(t.Context()); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a job took the last connection: %v", err)
	}
	release()
	for name, call := range callsOf(job.InBackground(t.Context()), l.hot) {
		if err := call(); err != nil || len(l.hot.background) > 0 {
			t.Errorf("%s: got %v, with %d connections of the share still in use", name, err, len(l.hot.background))
		}
	}

	err := l.withoutTimeout(t.Context(), func(pgx.Tx) error {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if l.withoutTimeout(ctx, func(pgx.Tx) error { return nil }) == nil {
			t.Error("maintenance took the last connection for reads")
		}
		return l.reads.Ping(t.Context())
	})
	if err != nil {
		t.Errorf("a read beside maintenance: %v", err)
	}
}

func TestIsRefusedAtLimit(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		code, message string
		want          bool
	}{
		{"53300", "sorry, too many clients already", true},
		{"XX000", "(EMAXCONNSESSION) max clients reached in session mode", true},
		{"08P01", "no more connections allowed (max_client_conn)", true},
		{"08P01", "query_wait_timeout", true},
		{"XX000", "Tenant or user not found", false},
		{"08P01", "SASL authentication failed", false},
	} {
		if got := isRefusedAtLimit(&pgconn.PgError{Code: tc.code, Message: tc.message}); got != tc.want {
			t.Errorf("%s %s: got %t, want %t", tc.code, tc.message, got, tc.want)
		}
	}
}
