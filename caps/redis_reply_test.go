package caps

import (
	"crypto/rand"
	"crypto/sha1"
	"encoding/hex"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// lossy is a store behind a proxy that can drop requests and replies.
type lossy struct {
	*testing.T
	*Redis
	proxy *servertest.Proxy
	start time.Time
}

func newLossy(t *testing.T) *lossy {
	t.Helper()
	t.Parallel()
	server := servertest.SharedRedis(t)
	p := servertest.NewProxy(t, server.Addr())
	client, err := redisscript.Open(p.URL(server.URL()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	l := &lossy{t, NewRedis(redisscript.NewRunner(client).Patient(time.Minute), rand.Text()), p, time.Now()}
	// Load the scripts first, so that the dropped reply is a script's result and not a NOSCRIPT error.
	warm := Cap{Name: "warm", Key: "warm", Limit: 9, Window: time.Minute}
	l.wantSpend("warm", "h", Decision{Granted: true}, warm)
	l.mustRefund("warm", "h", warm)
	l.mustFill(warm, time.Now())
	return l
}

// withLostReply runs call and drops the reply to the script's first execution.
func (l *lossy) withLostReply(source string, call func()) {
	l.Helper()
	sum := sha1.Sum([]byte(source))
	lost := l.proxy.DropReply(servertest.Contains(hex.EncodeToString(sum[:])), 1)
	call()
	select {
	case <-lost:
	default:
		l.Fatal("no reply was lost")
	}
}

func (l *lossy) wantSpend(unit, holder string, want Decision, on ...Cap) {
	l.Helper()
	got, err := l.Spend(l.Context(), unit, holder, on)
	// Allow for the time that the test has taken so far.
	if after := want.After - got.After; after >= 0 && after <= time.Since(l.start) {
		got.After = want.After
	}
	if err != nil || got != want {
		l.Fatalf("spend %s by %s: got %+v, %v, want %+v", unit, holder, got, err, want)
	}
}

func (l *lossy) mustRefund(unit, holder string, on ...Cap) {
	l.Helper()
	if err := l.Refund(l.Context(), unit, holder, on); err != nil {
		l.Fatalf("refund %s by %s: %v", unit, holder, err)
	}
}

func (l *lossy) mustFill(c Cap, at time.Time) {
	l.Helper()
	if err := l.Fill(l.Context(), c, "filled", "h", at); err != nil {
		l.Fatalf("fill: %v", err)
	}
}

var (
	once    = Cap{Name: "once", Key: "once", Slot: "s", Limit: 1, Window: time.Minute}
	twice   = Cap{Name: "twice", Key: "twice", Slot: "s", Limit: 2, Window: time.Minute}
	granted = Decision{Granted: true}
	denied  = Decision{Denied: "once", After: time.Minute}
)

func TestRedis_LostReplyOfSpend(t *testing.T) {
	l := newLossy(t)
	// The first call reaches the cap's limit, but its reply is lost. The retry must detect that the
	// send is already counted.
	l.withLostReply(spendSource, func() { l.wantSpend("u1", "h", granted, once, twice) })
	l.withLostReply(spendSource, func() { l.wantSpend("u1", "h2", granted, once, twice) })
	l.withLostReply(spendSource, func() { l.wantSpend("u2", "h", denied, twice, once) })
	l.wantSpend("u2", "h", granted, twice) // the denied calls counted nothing
	l.wantSpend("u3", "h", Decision{Denied: "twice", After: time.Minute}, twice)
}

func TestRedis_LostReplyOfRefund(t *testing.T) {
	for name, source := range map[string]string{"look": sharesSource, "refund": refundSource} {
		t.Run(name, func(t *testing.T) {
			l := newLossy(t)
			l.wantSpend("u1", "h", granted, once, twice)
			l.wantSpend("u1", "h2", granted, once, twice)
			l.withLostReply(source, func() { l.mustRefund("u1", "h", once, twice) })
			l.wantSpend("u2", "h", denied, once, twice) // the send still counts for holder h2
			l.withLostReply(source, func() { l.mustRefund("u1", "h2", once, twice) })
			l.wantSpend("u2", "h", granted, once, twice)
			l.wantSpend("u3", "h", denied, once)
			l.wantSpend("u3", "h", granted, twice)
		})
	}
}

func TestRedis_LostReplyOfFill(t *testing.T) {
	l := newLossy(t)
	l.withLostReply(fillSource, func() { l.mustFill(once, time.Now().Add(-20*time.Second)) })
	l.wantSpend("u1", "h", Decision{Denied: "once", After: 40 * time.Second}, once)
	l.mustRefund("filled", "h", once)
	l.wantSpend("u1", "h", granted, once)
}

// A lost request is retried.
func TestRedis_LostRequest(t *testing.T) {
	l := newLossy(t)
	sum := sha1.Sum([]byte(spendSource))
	lost := l.proxy.DropRequest(servertest.Contains(hex.EncodeToString(sum[:])), 1)
	l.wantSpend("u1", "h", granted, once)
	<-lost
	l.wantSpend("u2", "h", denied, once)
}

// A delayed duplicate of a refund must not undo the next attempt's spend, which would let the cap be
// exceeded.
func TestRedis_DelayedCopyOfRefund(t *testing.T) {
	l := newLossy(t)
	l.wantSpend("u1", "h", granted, once)
	u, share := encodeMembers("u1", "h")
	keys := l.counterKeys([]Cap{once})
	seen, err := l.run.Run(t.Context(), sharesScript, keys, share)
	if err != nil {
		t.Fatal(err)
	}
	l.mustRefund("u1", "h", once)
	l.wantSpend("u1", "h", granted, once)
	if _, err := l.run.Run(t.Context(), refundScript, keys, append([]any{u, share}, seen.([]any)...)...); err != nil {
		t.Fatal(err)
	}
	l.wantSpend("u2", "h", denied, once)
}
