package e2e

import (
	"io"
	"net"
	"sync/atomic"
	"testing"
)

// LimitConnections starts an SMTP proxy that replies 421 to connections beyond limit, and counts them.
func LimitConnections(t *testing.T, server string, limit int, refused *atomic.Int64) (addr string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	slots := make(chan struct{}, limit)
	serve := func(in net.Conn) {
		defer in.Close()
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
		default:
			refused.Add(1)
			_, _ = io.WriteString(in, "421 4.7.0 Too many connections\r\n")
			return
		}
		if out, err := net.Dial("tcp", server); err == nil {
			go func() { _, _ = io.Copy(out, in); _ = out.Close() }()
			_, _ = io.Copy(in, out)
		}
	}
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			go serve(in)
		}
	}()
	return l.Addr().String()
}
