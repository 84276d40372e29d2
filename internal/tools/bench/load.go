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

// target is a server and notification type under load.
type target struct {
	name, base, typ string
	// bare is true for the baseline proxy, which responds after the provider does, not after a ledger commit.
	bare bool
	// batched targets receive batchSize notifications per request.
	batched bool
	// process is nil for an existing server.
	process *child.Process
}

// probe records the progress of one notification.
type probe struct {
	// at is the scheduled time, answered the time of the response, and wire the time of arrival at
	// the provider. They are Unix nanoseconds, or zero if the event has not occurred.
	at, answered, wire int64
	accepted           bool
	effects            uint16
}

// loader generates the same requests for every target.
type loader struct {
	conns *connPool
	// lines holds the HTTP header lines that are sent with every request.
	lines string
	nonce [8]byte

	mu     sync.Mutex
	probes []probe
	// scheduled counts the requests that have a send_at.
	scheduled atomic.Int64
}

const (
	timeout = 30 * time.Second
	// recipientDigits limits the load to 10,000 recipients, so the server's per-recipient state
	// does not grow with the length of the run.
	recipientDigits = 4
)

func newLoader(key string) *loader {
	l := &loader{conns: newConnPool(), lines: "Content-Type: application/json\r\n"}
	if key != "" {
		l.lines += "Authorization: Bearer " + key + "\r\n"
	}
	_, _ = rand.Read(l.nonce[:]) // never fails
	return l
}

// addProbe records a notification that is due at the given time and returns its index.
func (l *loader) addProbe(at time.Time) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.probes = append(l.probes, probe{at: at.UnixNano()})
	return len(l.probes) - 1
}

func (l *loader) countProbes() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.probes)
}

func (l *loader) recordResponse(n int, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.probes[n].answered, l.probes[n].accepted = at.UnixNano(), true
}

// token returns the device token of probe n, which identifies it in the provider log.
func (l *loader) token(n int) string {
	var b [32]byte
	copy(b[:], l.nonce[:])
	binary.BigEndian.PutUint64(b[8:], uint64(n))
	return hex.EncodeToString(b[:])
}

// probeIndex returns the index of a token's probe, or -1.
func (l *loader) probeIndex(token string) int {
	rest, ours := strings.CutPrefix(token, hex.EncodeToString(l.nonce[:]))
	if !ours || len(rest) != 48 {
		return -1
	}
	n, err := strconv.ParseInt(rest[:16], 16, 64)
	if err != nil || int(n) >= len(l.probes) {
		return -1
	}
	return int(n)
}

// send submits a notification that was due at the given time.
func (l *loader) send(ctx context.Context, s *target, at time.Time, header ...string) error {
	n := l.addProbe(at)
	answered, err := l.post(ctx, s, l.token(n), strconv.Itoa(n), "", header...)
	if err != nil {
		return err
	}
	l.recordResponse(n, answered)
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

// idempotencyKey returns the idempotency key of the notification for a token.
func idempotencyKey(token string) string { return "bench/" + token[:32] }

// post makes one request and returns the time of the response. Any status but 202 is an error.
func (l *loader) post(ctx context.Context, s *target, token, n, more string, header ...string) (answered time.Time, err error) {
	c, err := l.conns.acquire(ctx, s.base)
	if err != nil {
		return answered, fmt.Errorf("send to %s: %w", displayName(s.name), err)
	}
	c.body = appendRequest(c.body[:0], s.typ, token, n, more)
	keep, err := c.post("/v1/notifications", l.lines, append(header, "Idempotency-Key", idempotencyKey(token))...)
	answered = time.Now()
	if keep {
		l.conns.release(c, answered)
	} else {
		l.conns.discard(c)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return answered, context.Cause(ctx) // cancellation closed the connection
	case err != nil:
		return answered, fmt.Errorf("send to %s: %w", displayName(s.name), err)
	}
	return answered, nil
}

// runClosedLoop keeps inflight requests running while more returns true, and returns how many
// succeeded. It stops at the first error.
func (l *loader) runClosedLoop(ctx context.Context, inflight int, more func() bool, one func(context.Context) error) (int, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(ctx, l.conns.closeAll)()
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

var errBehind = errors.New("the server cannot sustain the request rate: use a lower -rate")

// runOpenLoop sends at a fixed rate without waiting for responses. Latency counts from each
// request's scheduled time, which avoids coordinated omission when the server stalls.
func (l *loader) runOpenLoop(ctx context.Context, s *target, rate int, lasts time.Duration) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(ctx, l.conns.closeAll)()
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
