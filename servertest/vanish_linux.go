package servertest

import (
	"errors"
	"net"

	"golang.org/x/sys/unix"
)

// Vanish simulates a power failure of the server's host. Existing connections stay open, but their
// packets are dropped without acknowledgment. New connections work, as if another host had taken
// over the address.
func (p *Proxy) Vanish() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.conns {
		if err := dropIncomingPackets(c.client); err != nil {
			return reportError(p.tb, err)
		}
	}
	return nil
}

// dropIncomingPackets attaches a socket filter that discards every packet before TCP sees it.
func dropIncomingPackets(conn net.Conn) (err error) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return errors.New("vanish: no TCP connection")
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return err
	}
	nothing := []unix.SockFilter{{Code: unix.BPF_RET | unix.BPF_K, K: 0}}
	refused := raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &nothing[0]})
	})
	return errors.Join(refused, err)
}
