package peers

import (
	"fmt"
	"net"
	"net/netip"
	"sync"
	"testing"
)

// At the total limit, the oldest connection of the address with the most connections is evicted.
func TestAdd_EvictsFromTheFullestAddress(t *testing.T) {
	t.Parallel()
	ps := New()
	ps.Max = 10
	closed := map[net.Conn]bool{}
	var mu sync.Mutex
	from := func(ip string) net.Conn {
		a, b := net.Pipe()
		_ = b.Close()
		c := &addressedConn{Conn: a, at: net.TCPAddrFromAddrPort(netip.MustParseAddrPort(ip))}
		c.end = func() {
			mu.Lock()
			defer mu.Unlock()
			closed[c] = true
		}
		ps.Add(c)
		return c
	}
	one := from("192.0.2.1:1")
	var many []net.Conn
	for i := range 30 {
		many = append(many, from(fmt.Sprintf("[2001:db8::%x]:1", i+1))) // all in one /64
	}
	if closed[one] || len(closed) != 21 || !closed[many[0]] || closed[many[29]] {
		t.Errorf("evicted %d (including the IPv4 connection: %v); want the oldest 21 IPv6 connections", len(closed), closed[one])
	}
	for c := range ps.all {
		ps.Remove(c)
	}
	if len(ps.all)+len(ps.addresses)+ps.arriving != 0 {
		t.Errorf("closed connections are still tracked: %+v", ps)
	}
}

// Behind a proxy, all connections have one address, so its limit is reached first.
func TestAdd_EvictsADiscardingConnectionAtTheAddressLimit(t *testing.T) {
	t.Parallel()
	ps := New()
	ps.MaxPerAddress = 1
	first, second := net.Pipe()
	defer second.Close()
	stalled := ps.Add(first)
	stalled.SetStage(Discarding)
	ps.Add(second)
	if !stalled.WasEvicted() {
		t.Error("the new connection did not evict the stalled one")
	}
}

type addressedConn struct {
	net.Conn
	at  net.Addr
	end func()
}

func (p *addressedConn) RemoteAddr() net.Addr { return p.at }
func (p *addressedConn) Close() error {
	p.end()
	return p.Conn.Close()
}
