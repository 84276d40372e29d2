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

// dropIncomingPackets makes the socket discard every packet, by requiring a higher TTL than packets are sent with.
// Unlike a socket filter, that needs no privileges.
func dropIncomingPackets(conn net.Conn) (err error) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return errors.New("vanish: no TCP connection")
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return err
	}
	const maxTTL = 255
	refused := raw.Control(func(fd uintptr) {
		err = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_MINTTL, maxTTL)
	})
	return errors.Join(refused, err)
}
