package servertest

import (
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
)

// This range is below Linux's ephemeral ports, so a stopped server's port is still free when it
// restarts. Tests that choose their own ports must use those above lastPort.
const firstPort, lastPort = 10_000, 22_000

// errAddressInUse means that another process took the port. The start is retried on another one.
var errAddressInUse = errors.New("address already in use")

// port is a loopback port that is reserved until it is released, even while no server listens on
// it. The reservation excludes other processes that use this package. For other programs, newPort
// only checks that the port is currently free.
type port struct {
	number int
	lock   io.Closer
}

func newPort() (*port, error) {
	for range 1000 {
		number := firstPort + rand.IntN(lastPort-firstPort)
		lock, err := lockPort(number)
		if err != nil {
			continue
		}
		listener, err := net.Listen("tcp4", loopbackAddr(number))
		if err != nil {
			_ = lock.Close()
			continue
		}
		_ = listener.Close()
		return &port{number: number, lock: lock}, nil
	}
	return nil, errors.New("no port of 127.0.0.1 is free")
}

func (p *port) release() {
	_ = p.lock.Close()
}

func (p *port) addr() string { return loopbackAddr(p.number) }

func loopbackAddr(number int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(number)) }

// onFreePorts calls start with n reserved ports, and retries with others if one was taken.
func onFreePorts(n int, start func([]*port) error) error {
	for attempt := 0; ; attempt++ {
		ports := make([]*port, n)
		for i := range ports {
			p, err := newPort()
			if err != nil {
				return err
			}
			ports[i] = p
		}
		err := start(ports)
		if err == nil {
			return nil
		}
		for _, p := range ports {
			p.release()
		}
		if !errors.Is(err, errAddressInUse) || attempt == 5 {
			return err
		}
	}
}

func onFreePort(start func(*port) error) error {
	return onFreePorts(1, func(ports []*port) error { return start(ports[0]) })
}
