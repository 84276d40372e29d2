package channels

import (
	"errors"
	"net"
	"net/netip"
	"testing"
)

// Operators need the cause of a failed dial, such as a refused connection.
func TestFilteringDialer_KeepsErrorOfAPublicAddress(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	d := filteringDialer{isForbidden: func(netip.Addr) bool { return false }}
	conn, err := d.dial(t.Context(), "tcp4", l.Addr().String())
	if err == nil {
		conn.Close()
		t.Skip("another process has reused the port")
	}
	if _, ok := errors.AsType[*net.OpError](err); !ok {
		t.Errorf("got %v, want a *net.OpError", err)
	}
}
