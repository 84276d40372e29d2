package postgres

import (
	"bytes"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
)

// roundTripCounter counts the responses in a trace of the protocol.
type roundTripCounter struct{ atomic.Int64 }

func (c *roundTripCounter) Write(trace []byte) (int, error) {
	c.Add(int64(bytes.Count(trace, []byte("ReadyForQuery"))))
	return len(trace), nil
}

// CountRoundTrips starts to count the round trips of a ledger that was opened with pool_max_conns=1.
func CountRoundTrips(t *testing.T, l *Ledger) *atomic.Int64 {
	t.Helper()
	counter := new(roundTripCounter)
	for _, p := range []*pool{l.hot, l.reads} {
		c, err := p.conns.Acquire(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		c.Conn().PgConn().Frontend().Trace(counter, pgproto3.TracerOptions{})
		c.Release()
	}
	return &counter.Int64
}
