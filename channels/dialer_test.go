package channels

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"
)

// resolverOf returns a resolver that finds the given IPv4 addresses for every name.
func resolverOf(addrs []netip.Addr) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go serveDNSQuery(server, addrs)
		return client, nil
	}}
}

// serveDNSQuery responds to one query in the format of DNS over TCP (RFC 1035 section 4).
func serveDNSQuery(conn net.Conn, addrs []netip.Addr) {
	const headerSize, typeAndClassSize = 12, 4
	defer conn.Close()
	var size uint16
	if binary.Read(conn, binary.BigEndian, &size) != nil {
		return
	}
	query := make([]byte, size)
	if _, err := io.ReadFull(conn, query); err != nil {
		return
	}
	nameSize := slices.Index(query[headerSize:], 0) + 1
	question := query[headerSize:][:nameSize+typeAndClassSize]
	header := []byte{query[0], query[1], 0x81, 0x80, 0, 1, 0, byte(len(addrs)), 0, 0, 0, 0}
	response := slices.Concat(header, question)
	for _, addr := range addrs {
		recordA := []byte{0xc0, headerSize, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4}
		response = slices.Concat(response, recordA, addr.AsSlice())
	}
	_, _ = conn.Write(slices.Concat(binary.BigEndian.AppendUint16(nil, uint16(len(response))), response))
}

// Loopback addresses play both the public and the forbidden addresses of a host.
func TestFilteringDialer_HostWithSeveralAddresses(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	listening := netip.MustParseAddr("127.0.0.1")
	closed := netip.MustParseAddr("127.0.0.2")
	type addrs = []netip.Addr
	for _, tc := range []struct {
		name                string
		resolved, forbidden addrs
		want                string
	}{
		{"forbidden, then listening", addrs{closed, listening}, addrs{closed}, "connected"},
		{"forbidden, then closed", addrs{listening, closed}, addrs{listening}, "unreachable"},
		{"closed, then forbidden", addrs{closed, listening}, addrs{listening}, "unreachable"},
		{"all forbidden", addrs{listening, closed}, addrs{listening, closed}, "forbidden"},
	} {
		d := filteringDialer{
			base:        net.Dialer{Timeout: 2 * time.Second, Resolver: resolverOf(tc.resolved)},
			isForbidden: func(addr netip.Addr) bool { return slices.Contains(tc.forbidden, addr) },
		}
		conn, err := d.dial(t.Context(), "tcp4", "receiver.example.:"+port)
		got := "unreachable"
		switch {
		case err == nil:
			got = "connected"
			conn.Close()
		case errors.Is(err, ErrForbiddenAddress):
			got = "forbidden"
		}
		if got != tc.want {
			t.Errorf("%s: got %s (%v), want %s", tc.name, got, err, tc.want)
		}
	}
}
