// Package peers bounds the connections of a server.
//
// Beyond a bound room is made for who comes, by ending what has been waited for
// longest at the address that has most of them: a caller that sends slowly waits
// for itself, and takes nobody's place. An honest one behind the same address is
// told from it by being done soon.
package peers

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// The bounds of connections.
const (
	MaxPeers = 4096
	// MaxPerAddress is for one address, or one /64 of IPv6. It leaves room
	// for a proxy that brings everybody.
	MaxPerAddress = 2048
	// MaxArriving bounds the memory of bodies that are still coming in.
	MaxArriving = 1024
)

// Stage is what a connection is at.
type Stage uint8

// The stages.
const (
	// Waiting: nothing is known of a request, or not all of its header.
	Waiting Stage = iota
	// Arriving: its body is being read.
	Arriving
	// Busy: it is being answered.
	Busy
)

// Conn is what Peers have to know of a connection.
type Conn interface {
	RemoteAddr() net.Addr
	Close() error
	// SetReadDeadline ends what is arriving, so that it can be answered for.
	SetReadDeadline(t time.Time) error
}

// Peers are the connections of a server, by where they come from. The bounds can
// be changed before the first connection.
type Peers struct {
	Max, MaxPerAddress, MaxArriving int
	// ceiling, if positive, is a limit that applies even when no connection can be evicted.
	ceiling int

	mu        sync.Mutex
	all       map[Conn]*Peer
	addresses map[netip.Prefix]map[*Peer]struct{}
	arriving  int
}

// Peer is one connection.
type Peer struct {
	of    *Peers
	conn  Conn
	from  netip.Prefix
	stage Stage
	since time.Time
	// cut says that it was ended to make room.
	cut bool
}

// New returns no connections, with the bounds that a server has.
func New() *Peers {
	return &Peers{Max: MaxPeers, MaxPerAddress: MaxPerAddress, MaxArriving: MaxArriving,
		all: map[Conn]*Peer{}, addresses: map[netip.Prefix]map[*Peer]struct{}{}}
}

// Add takes a connection in, and makes room for it.
func (ps *Peers) Add(c Conn) *Peer {
	p := &Peer{of: ps, conn: c, from: origin(c.RemoteAddr()), since: time.Now()}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if len(ps.addresses[p.from]) >= ps.MaxPerAddress {
		ps.end(oldest(ps.addresses[p.from], Waiting, Arriving))
	}
	if len(ps.all) >= ps.Max {
		ps.end(ps.toEnd(Waiting, Arriving))
	}
	if ps.ceiling > 0 && len(ps.all) >= ps.ceiling {
		ps.end(p)
		return p
	}
	ps.all[c] = p
	if ps.addresses[p.from] == nil {
		ps.addresses[p.from] = map[*Peer]struct{}{}
	}
	ps.addresses[p.from][p] = struct{}{}
	return p
}

// Peer is what is known of a connection; nil: nothing any more.
func (ps *Peers) Peer(c Conn) *Peer {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.all[c]
}

// Remove forgets a connection that is closed.
func (ps *Peers) Remove(c Conn) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if p := ps.all[c]; p != nil {
		ps.drop(p)
	}
}

// drop forgets a connection. The caller holds mu.
func (ps *Peers) drop(p *Peer) {
	if p.stage == Arriving {
		ps.arriving--
		p.stage = Waiting
	}
	delete(ps.all, p.conn)
	delete(ps.addresses[p.from], p)
	if len(ps.addresses[p.from]) == 0 {
		delete(ps.addresses, p.from)
	}
}

// end makes room. A body that is arriving is answered for; where nothing has
// been asked yet there is nothing to answer. The caller holds mu.
func (ps *Peers) end(p *Peer) {
	if p == nil {
		return
	}
	p.cut = true
	if p.stage == Arriving {
		_ = p.conn.SetReadDeadline(time.Unix(1, 0))
	} else {
		_ = p.conn.Close()
	}
	ps.drop(p)
}

// toEnd is what has been waited for longest, at the address that has most.
func (ps *Peers) toEnd(in ...Stage) *Peer {
	most, at := 0, netip.Prefix{}
	for from, of := range ps.addresses {
		n := 0
		for p := range of {
			if p.in(in) {
				n++
			}
		}
		if n > most {
			most, at = n, from
		}
	}
	return oldest(ps.addresses[at], in...)
}

func (p *Peer) in(stages []Stage) bool { return slices.Contains(stages, p.stage) }

func oldest(of map[*Peer]struct{}, in ...Stage) (found *Peer) {
	for p := range of {
		if p.in(in) && (found == nil || p.since.Before(found.since)) {
			found = p
		}
	}
	return found
}

// Is notes what the connection is at. Of no Peer it notes nothing.
func (p *Peer) Is(s Stage) {
	if p == nil {
		return
	}
	p.of.mu.Lock()
	defer p.of.mu.Unlock()
	if p.cut || p.stage == s {
		return
	}
	if p.stage == Arriving {
		p.of.arriving--
	}
	if s == Arriving {
		if p.of.arriving >= p.of.MaxArriving {
			p.of.end(p.of.toEnd(Arriving))
		}
		p.of.arriving++
	}
	p.stage, p.since = s, time.Now()
}

// WasCut reports whether the connection was ended to make room.
func (p *Peer) WasCut() bool {
	if p == nil {
		return false
	}
	p.of.mu.Lock()
	defer p.of.mu.Unlock()
	return p.cut
}

// origin is whom an address counts as: of IPv6 the network that a household or
// a machine is given as a whole.
func origin(a net.Addr) netip.Prefix {
	ap, err := netip.ParseAddrPort(a.String())
	if err != nil {
		return netip.Prefix{}
	}
	ip, bits := ap.Addr().Unmap().WithZone(""), 32
	if ip.Is6() {
		bits = 64
	}
	at, _ := ip.Prefix(bits)
	return at
}
