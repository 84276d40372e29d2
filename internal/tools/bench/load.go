package bench

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier/internal/tools/child"
)

// side is one of what is compared.
type side struct {
	name, base, typ string
	// bare sides answer when the provider has; the others when it is stored.
	bare bool
	// batched sides send batchSize notifications per request.
	batched bool
	// process serves the side; nil where somebody else started it.
	process *child.Process
}

// shot is one request that was made.
type shot struct {
	// at is when it was meant to be made, answered and wire when its answer
	// and the provider had it, in nanoseconds of the Unix epoch; 0: never.
	at, answered, wire int64
	accepted           bool
	effects            uint16
}

// loader makes requests, the same to every side and in the same way.
type loader struct {
	conns *conns
	// lines are the header lines that all requests have.
	lines string
	nonce [8]byte

	mu    sync.Mutex
	shots []shot
	// scheduled numbers the requests that wait for a later time.
	scheduled atomic.Int64
}

const (
	timeout = 30 * time.Second
	// recipientDigits makes the recipients ten thousand: what a server keeps
	// for each of them stays the same however long it is loaded.
	recipientDigits = 4
)

func newLoader(key string) *loader {
	l := &loader{conns: newConns(), lines: "Content-Type: application/json\r\n"}
	if key != "" {
		l.lines += "Authorization: Bearer " + key + "\r\n"
	}
	_, _ = rand.Read(l.nonce[:]) // it never fails: it ends the process instead
	return l
}

// next books a shot and returns its number.
func (l *loader) next(at time.Time) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shots = append(l.shots, shot{at: at.UnixNano()})
	return len(l.shots) - 1
}

func (l *loader) booked() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.shots)
}

func (l *loader) answered(n int, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shots[n].answered, l.shots[n].accepted = at.UnixNano(), true
}

// token is the address of shot n: what the provider logs tells which it was.
func (l *loader) token(n int) string {
	var b [32]byte
	copy(b[:], l.nonce[:])
	binary.BigEndian.PutUint64(b[8:], uint64(n))
	return hex.EncodeToString(b[:])
}

// number is the shot of a token, or -1.
func (l *loader) number(token string) int {
	rest, ours := strings.CutPrefix(token, hex.EncodeToString(l.nonce[:]))
	if !ours || len(rest) != 48 {
		return -1
	}
	n, err := strconv.ParseInt(rest[:16], 16, 64)
	if err != nil || int(n) >= len(l.shots) {
		return -1
	}
	return int(n)
}

// send makes the request of a new shot, meant for at.
func (l *loader) send(ctx context.Context, s *side, at time.Time, header ...string) error {
	n := l.next(at)
	answered, err := l.post(ctx, s, l.token(n), strconv.Itoa(n), "", header...)
	if err != nil {
		return err
	}
	l.answered(n, answered)
	return nil
}

// appendRequest appends the JSON of one notification. more holds any further fields.
func appendRequest(b []byte, typ, token, n, more string) []byte {
	b = append(append(b, `{"type": "`...), typ...)
	b = append(append(b, `", "recipient": "u_`...), n[max(0, len(n)-recipientDigits):]...)
	b = append(append(b, `", "to": {"apns": [{"token": "`...), token...)
	b = append(append(b, `"}]}, "data": {"n": "`...), n...)
	return append(append(append(b, `"}`...), more...), '}')
}

// keyOf returns the idempotency key of the notification for a token.
func keyOf(token string) string { return "bench/" + token[:32] }

// post makes one request and returns when it was answered. Any answer but 202 is an
// error.
func (l *loader) post(ctx context.Context, s *side, token, n, more string, header ...string) (answered time.Time, err error) {
	c, err := l.conns.take(ctx, s.base)
	if err != nil {
		return answered, fmt.Errorf("send to %s: %w", label(s.name), err)
	}
	c.body = appendRequest(c.body[:0], s.typ, token, n, more)
	keep, err := c.post("/v1/notifications", l.lines, append(header, "Idempotency-Key", keyOf(token))...)
	answered = time.Now()
	if keep {
		l.conns.keep(c, answered)
	} else {
		l.conns.drop(c)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return answered, context.Cause(ctx) // which closed the connection
	case err != nil:
		return answered, fmt.Errorf("send to %s: %w", label(s.name), err)
	}
	return answered, nil
}

// closed keeps inflight requests under way for as long as more says, and
// returns how many were answered. The first that fails ends it.
func (l *loader) closed(ctx context.Context, inflight int, more func() bool, one func(context.Context) error) (int, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(ctx, l.conns.end)()
	var answered atomic.Int64
	var all sync.WaitGroup
	for range inflight {
		all.Go(func() {
			for ctx.Err() == nil && more() {
				if err := one(ctx); err != nil {
					cancel(err)
					return
				}
				answered.Add(1)
			}
		})
	}
	all.Wait()
	return int(answered.Load()), context.Cause(ctx)
}

// errBehind says that a rate could not be kept.
var errBehind = errors.New("the server cannot sustain the request rate: use a lower -rate")

// open makes requests at a rate, whether or not the earlier ones have been
// answered: a server that stalls delays what comes after, and that is measured
// because every time counts from when the request was meant to be made.
func (l *loader) open(ctx context.Context, s *side, rate int, lasts time.Duration) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(ctx, l.conns.end)()
	slots := make(chan struct{}, MaxInFlight)
	var all sync.WaitGroup
	start, total := time.Now(), int(lasts.Seconds()*float64(rate))
	for i := 0; i < total && ctx.Err() == nil; i++ {
		at := start.Add(time.Duration(i) * time.Second / time.Duration(rate))
		time.Sleep(time.Until(at))
		if time.Since(at) > timeout {
			cancel(errBehind)
			break
		}
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			if err := l.send(ctx, s, at); err != nil {
				cancel(err)
			}
		})
	}
	all.Wait()
	return context.Cause(ctx)
}
