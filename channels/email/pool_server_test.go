package email

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emersion/go-smtp"
)

var (
	errTooMany  = &smtp.SMTPError{Code: 421, Message: "Too many connections"}
	errPassword = &smtp.SMTPError{Code: 535, Message: "Authentication failed"}
	// errHandshake is a failure after the server has sent something, but without an SMTP reply.
	errHandshake = errors.New("the certificate has expired")
	// errHung is the error of a dial that got no greeting before it was cancelled.
	errHung = errors.New("no greeting")
)

// roundTrip is how long each dial to a fakeServer takes before its behavior starts.
const roundTrip = 5 * time.Millisecond

// A dialBehavior decides how a dial to a fakeServer ends. It returns nil to admit the dial.
type dialBehavior func(ctx context.Context) error

func admit(context.Context) error { return nil }

func hang(ctx context.Context) error {
	<-ctx.Done()
	return errHung
}

// admitWhenCancelled completes the login just as the dial is cancelled.
func admitWhenCancelled(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

func failWith(err error) dialBehavior { return func(context.Context) error { return err } }

func after(delay time.Duration, next dialBehavior) dialBehavior {
	return func(ctx context.Context) error {
		select {
		case <-time.After(delay):
			return next(ctx)
		case <-ctx.Done():
			return errHung
		}
	}
}

// A dialPlan returns the behavior of a server's nth dial, counted from 1.
type dialPlan func(n int) dialBehavior

func always(b dialBehavior) dialPlan { return func(int) dialBehavior { return b } }

func admitFirst(limit int, others dialBehavior) dialPlan {
	return func(n int) dialBehavior {
		if n <= limit {
			return admit
		}
		return others
	}
}

// admitExcept admits the dials that are not listed.
func admitExcept(listed map[int]dialBehavior) dialPlan {
	return func(n int) dialBehavior {
		if b, ok := listed[n]; ok {
			return b
		}
		return admit
	}
}

// fakeServer holds a pool, and opens its sessions without a network.
type fakeServer struct {
	t    *testing.T
	pool *pool
	plan dialPlan
	// emails tracks the goroutines that use the pool.
	emails sync.WaitGroup
	// dials counts all dials, dialing those in progress, and connections the open sessions.
	dials, dialing, connections atomic.Int32
	// lost counts the sessions that were closed with neither an email nor QUIT.
	lost atomic.Int32
}

// testPool runs test in a synctest bubble. It then closes the pool, and checks that nothing outlives it.
func testPool(t *testing.T, plan dialPlan, test func(t *testing.T, s *fakeServer)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &fakeServer{t: t, plan: plan}
		s.pool = &pool{open: s.open}
		test(t, s)
		s.emails.Wait()
		s.pool.close()
		synctest.Wait()
		if s.connections.Load() != 0 || s.dialing.Load() != 0 || s.pool.busy != 0 {
			t.Errorf("after close: %d connections, %d dials and %d busy sessions", s.connections.Load(), s.dialing.Load(), s.pool.busy)
		}
		if lost := s.lost.Load(); lost > 0 {
			t.Errorf("%d unused sessions were closed without QUIT", lost)
		}
	})
}

func (s *fakeServer) open(ctx context.Context, onReceive func()) (*session, stage, error) {
	n := s.dials.Add(1)
	s.dialing.Add(1)
	defer s.dialing.Add(-1)
	// The extra nanoseconds make simultaneous dials end in order.
	err := after(roundTrip+time.Duration(n), s.plan(int(n)))(ctx)
	switch err {
	case nil:
		onReceive()
	case errPassword:
		onReceive()
		return nil, stageAuth, err
	case errTooMany, errHandshake:
		onReceive()
		return nil, stageConnect, err
	default:
		return nil, stageConnect, err
	}
	s.connections.Add(1)
	nc := &fakeConn{server: s}
	return &session{wire: &wire{Conn: nc}, conn: newLines(nc, ""), opened: time.Now()}, stageMail, nil
}

type fakeConn struct {
	net.Conn
	server                    *fakeServer
	inUse, used, quit, closed atomic.Bool
	// onQuit, if not nil, is called when QUIT is written.
	onQuit func()
}

func connOf(c *session) *fakeConn { return c.wire.Conn.(*fakeConn) }

func (c *fakeConn) Read(b []byte) (int, error) { return len(b), nil }

func (c *fakeConn) Write(b []byte) (int, error) {
	c.quit.Store(string(b) == "QUIT\r\n")
	if c.onQuit != nil {
		c.onQuit()
	}
	return len(b), nil
}

func (c *fakeConn) Close() error {
	if c.closed.Swap(true) || c.inUse.Load() {
		c.server.t.Error("a session was closed twice, or while in use")
	}
	if !c.used.Load() && !c.quit.Load() {
		c.server.lost.Add(1)
	}
	c.server.connections.Add(-1)
	return nil
}

// A fakeEmail uses a session for a while, and then gets a response.
type fakeEmail struct {
	sessionRequest
	timeout time.Duration // zero means openTimeout
	takes   time.Duration
	discard bool
}

var loginCode = fakeEmail{sessionRequest: sessionRequest{urgent: true}}

// poolOutcome is the end of an email's wait for a session.
type poolOutcome struct {
	err    error
	began  time.Time
	waited time.Duration
	// isNew is true if the session came straight from a dial.
	isNew bool
}

func (s *fakeServer) send(e fakeEmail) poolOutcome {
	if e.timeout == 0 {
		e.timeout = openTimeout
	}
	ctx, cancel := context.WithTimeout(context.Background(), e.timeout)
	defer cancel()
	began := time.Now()
	r := s.pool.acquireSession(ctx, e.sessionRequest)
	outcome := poolOutcome{err: r.err, began: began, waited: time.Since(began)}
	if (r.err == nil) == (r.session == nil) {
		s.t.Errorf("got %+v, want either a session or an error", r)
	}
	if r.session == nil {
		return outcome
	}
	conn := connOf(r.session)
	if conn.inUse.Swap(true) || conn.closed.Load() {
		s.t.Error("got a session that is in use or closed")
	}
	wasUsed := conn.used.Swap(true)
	outcome.isNew = !wasUsed && time.Since(r.session.opened) == 0
	time.Sleep(e.takes)
	_, _ = r.session.wire.Read(make([]byte, 1))
	conn.inUse.Store(false)
	if e.discard {
		s.pool.discardSession(r.session)
	} else {
		s.pool.releaseSession(r.session)
	}
	return outcome
}

// start queues n emails in order. Their outcomes are set once s.emails is done.
func (s *fakeServer) start(n int, e fakeEmail) []poolOutcome {
	outcomes := make([]poolOutcome, n)
	for i := range outcomes {
		s.emails.Go(func() { outcomes[i] = s.send(e) })
		synctest.Wait()
	}
	return outcomes
}

// check fails the test unless the wait ended with the given error, or with a session for nil, within the limit.
func (o poolOutcome) check(t *testing.T, want error, limit time.Duration) {
	t.Helper()
	if !o.is(want) || o.waited > limit {
		t.Errorf("got %v after %v, want %v within %v", o.err, o.waited, want, limit)
	}
}

// is tells a connection limit from the error that it wraps.
func (o poolOutcome) is(want error) bool {
	if errors.Is(o.err, errConnectionLimit) {
		return want == errConnectionLimit
	}
	return errors.Is(o.err, want)
}
