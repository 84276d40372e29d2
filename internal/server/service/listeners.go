package service

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"syscall"

	"github.com/notifier/notifier/api"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/peers"
	"github.com/notifier/notifier/internal/ingress/rpc"
	"github.com/notifier/notifier/internal/server/config"
)

// listeners are where callers reach the service: by HTTP, and by gRPC and at an address
// for the dashboard if these are configured.
type listeners struct {
	http *http.Server
	// admin is nil where listen.admin is empty, and grpc where listen.grpc is.
	admin *http.Server
	grpc  *rpc.Server
	// onHTTP, onAdmin and onGRPC are what the servers listen on.
	onHTTP, onAdmin, onGRPC net.Listener
	scheme                  string
	// certificates is nil without TLS.
	certificates *certificates
	// ring has the API keys.
	ring *calls.Ring
	// draining is closed when no more notifications are taken.
	draining chan struct{}
}

// listen opens the ports. Connections wait until serve is called.
func listen(c *config.Settings, b *backend) (_ *listeners, err error) {
	l := &listeners{scheme: "http", ring: calls.NewRing(c.APIKeys), draining: make(chan struct{})}
	defer func() {
		if err != nil {
			l.close()
			return
		}
		if len(c.APIKeys) == 0 {
			b.log.Warn("authentication disabled: without api_keys, every loopback client has full access, including a local reverse proxy")
		}
		if limit := peers.ForListener().Max; limit < peers.MaxPeers {
			b.log.Warn("connection limit reduced to fit the file descriptor limit; raise it with ulimit -n or LimitNOFILE", "connections", limit)
		}
	}()
	var certificates *certificates
	if c.TLS.CertFile != "" {
		if certificates, err = readCertificates(c.TLS, b.log); err != nil {
			return nil, err
		}
	}
	if certificates != nil {
		l.scheme, l.certificates = "https", certificates
	}
	all, admin := b.handlers(c, l.ring, l.draining)
	if l.http, l.onHTTP, err = openHTTP("http", c.Listen.HTTP, all, certificates, b.log); err != nil {
		return nil, err
	}
	if admin != nil {
		if l.admin, l.onAdmin, err = openHTTP("admin", c.Listen.Admin, admin, certificates, b.log); err != nil {
			return nil, err
		}
	}
	if c.Listen.GRPC == "" {
		return l, nil
	}
	if l.onGRPC, err = openPort("grpc", c.Listen.GRPC); err != nil {
		return nil, err
	}
	settings := rpc.Config{Desk: b.desk(l.ring, l.draining)}
	if certificates != nil {
		settings.TLS = certificates.server("h2")
	}
	l.grpc = rpc.New(settings)
	return l, nil
}

// openHTTP opens a port for a handler; without certificates there is no TLS.
func openHTTP(field, address string, h http.Handler, c *certificates, log *slog.Logger) (*http.Server, net.Listener, error) {
	port, err := openPort(field, address)
	if err != nil {
		return nil, nil, err
	}
	if c != nil {
		port = tls.NewListener(port, c.server("http/1.1"))
	}
	s := api.NewServer(address, h)
	s.ErrorLog = slog.NewLogLogger(log.Handler(), slog.LevelWarn)
	return s, port, nil
}

// openPort listens on an address. field is where it stands in the configuration,
// below listen.
func openPort(field, address string) (net.Listener, error) {
	port, err := net.Listen("tcp", address)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("%w: stop the other process, or set another listen.%s in %s", err, field, config.FileName)
	}
	return port, err
}

// close closes the ports.
func (l *listeners) close() {
	for _, port := range []net.Listener{l.onHTTP, l.onAdmin, l.onGRPC} {
		if port != nil {
			_ = port.Close() // a server that has served has closed it already
		}
	}
}

// serve serves until shutdown, or until one of the servers fails.
func (l *listeners) serve() error {
	var all []func() error
	for s, port := range l.servers() {
		all = append(all, func() error {
			if err := s.Serve(api.Listen(port)); !errors.Is(err, http.ErrServerClosed) {
				return fmt.Errorf("serve %s: %w", port.Addr(), err)
			}
			return nil
		})
	}
	if l.grpc != nil {
		all = append(all, func() error {
			if err := l.grpc.Serve(l.onGRPC); err != nil {
				return fmt.Errorf("serve gRPC on %s: %w", l.onGRPC.Addr(), err)
			}
			return nil
		})
	}
	ends := make(chan error, len(all))
	for _, serve := range all {
		go func() { ends <- serve() }()
	}
	for range all {
		if err := <-ends; err != nil {
			return err // Run shuts the others down
		}
	}
	return nil
}

// servers are the HTTP servers with their ports.
func (l *listeners) servers() map[*http.Server]net.Listener {
	all := map[*http.Server]net.Listener{l.http: l.onHTTP}
	if l.admin != nil {
		all[l.admin] = l.onAdmin
	}
	return all
}

// drain has callers told that no more notifications are taken. All else is still answered.
func (l *listeners) drain() {
	close(l.draining)
	for s := range l.servers() {
		s.SetKeepAlivesEnabled(false)
	}
}

// shutdown takes no more calls and waits for those under way, until ctx ends. What is
// cut off then has no answer; its caller asks again by its key.
func (l *listeners) shutdown(ctx context.Context) error {
	ended := make(chan error, 3)
	for s := range l.servers() {
		go func() {
			err := s.Shutdown(ctx)
			if err != nil {
				_ = s.Close()
			}
			ended <- err
		}()
	}
	if l.grpc != nil {
		go func() { ended <- l.grpc.Shutdown(ctx) }()
	}
	var err error
	for range len(l.servers()) {
		err = errors.Join(err, <-ended)
	}
	if l.grpc != nil {
		err = errors.Join(err, <-ended)
	}
	return err
}
