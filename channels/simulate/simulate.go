// Package simulate runs local simulators of APNs, FCM and its token endpoint, Expo, a
// Web Push service and its browsers, an SMTP server, five email APIs, Twilio and a webhook
// receiver. They validate headers, sizes, tokens and credentials, and support
// fault injection (see [Fault]).
//
// Every fully received message is appended to a log file before the response is
// sent. Tests use that log to count how often a message was delivered. A simulator
// restarted in the same directory continues the same log, even after being killed.
//
// The package does not simulate APNs' initial limit of one stream per connection,
// separate sandbox and production tokens, broadcast channels, or the edge cases of
// SMTP pipelining.
package simulate

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

// Default listen addresses of "notifier simulate".
const (
	DefaultAPNs = "127.0.0.1:2197"
	DefaultSMTP = "127.0.0.1:2525"
	DefaultHTTP = "127.0.0.1:2080"
	DefaultFCM  = "127.0.0.1:2443"
)

// LogName is the name of the log within Config.Dir.
const LogName = "provider.log"

// Config configures a Server.
type Config struct {
	// Dir holds keys, certificates and the log. Init fills it when it is empty.
	Dir string
	// APNs, SMTP, HTTP and FCM are loopback listen addresses; empty selects a free
	// port. HTTP serves webhooks, Web Push, Twilio, the email APIs and the control endpoints. FCM also
	// serves the OAuth token endpoint and Expo.
	APNs, SMTP, HTTP, FCM string
	// Seed initializes the random number generator that decides which requests get a
	// fault, so that runs are repeatable.
	Seed uint64
	// KeyWindow, if positive, makes the webhook receiver and the SMTP server deduplicate
	// by webhook-id and Message-ID. For this long after a request takes effect, requests
	// with the same ID get the usual response but have no effect.
	KeyWindow time.Duration
	// Arrived, if set, is called with each entry after it is logged and before the
	// response is sent. It must not block.
	Arrived func(Entry)

	// wrapLog lets tests intercept writes to the log file.
	wrapLog func(io.WriteCloser) io.WriteCloser
}

// Server runs the simulated providers.
type Server struct {
	files   Files
	journal *journal
	faults  *faults
	apns    *apnsServer
	fcm     *fcmServer
	expo    *expoServer
	smtp    *smtpServer
	web     *http.Server
	push    *pushService
	watch   atomic.Pointer[func(*Request)]

	apnsL, smtpL, httpL, fcmL net.Listener

	done      chan struct{} // closed by Close to interrupt all waits
	closeOnce sync.Once
	wg        sync.WaitGroup
}

// Start creates any missing files, opens the log and serves in the background
// until Close is called.
func Start(cfg Config) (*Server, error) {
	files, err := Init(cfg.Dir, cfg)
	if err != nil {
		return nil, err
	}
	key, err := files.apnsPublicKey()
	if err != nil {
		return nil, err
	}
	cert, err := tls.LoadX509KeyPair(files.CertFile, files.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("load the certificate %q: %w", files.CertFile, err)
	}
	s := &Server{files: files, faults: newFaults(cfg.Seed), done: make(chan struct{})}
	if err := s.listen(cfg); err != nil {
		return nil, err
	}
	if s.journal, err = openJournal(filepath.Join(cfg.Dir, LogName), cfg.wrapLog); err != nil {
		s.closeListeners()
		return nil, err
	}
	s.journal.arrived = cfg.Arrived
	s.journal.keys.window = cfg.KeyWindow
	s.apns = newAPNsServer(s, key, cert)
	s.smtp = newSMTPServer(s, cert)
	s.push = newPushService(files.WebPushSeed)
	if err := s.startFCM(cert); err != nil {
		s.closeListeners()
		return nil, errors.Join(err, s.journal.Close())
	}
	s.expo = new(expoServer)
	s.web = newWebServer(s)
	s.serve()
	return s, nil
}

func (s *Server) startFCM(cert tls.Certificate) error {
	account, err := loadAndUpdateAccount(s.files.FCMCredentialsFile, s.fcmL.Addr().String())
	if err != nil {
		return err
	}
	s.fcm, err = newFCMServer(s, account, cert)
	return err
}

func (s *Server) listen(cfg Config) (err error) {
	for _, l := range []struct {
		addr string
		into *net.Listener
	}{{cfg.APNs, &s.apnsL}, {cfg.SMTP, &s.smtpL}, {cfg.HTTP, &s.httpL}, {cfg.FCM, &s.fcmL}} {
		if *l.into, err = listenLoopback(l.addr); err != nil {
			s.closeListeners()
			return err
		}
	}
	return nil
}

// listenLoopback listens on addr, which must be a loopback address because the
// control endpoints are unauthenticated and the keys are stored unencrypted.
func listenLoopback(addr string) (net.Listener, error) {
	if addr == "" {
		addr = "127.0.0.1:0"
	}
	host, port, err := net.SplitHostPort(addr)
	if _, bad := net.LookupPort("tcp", port); err != nil || bad != nil {
		return nil, fmt.Errorf("invalid listen address %q: must be host:port, such as 127.0.0.1:2080", addr)
	}
	if ip := net.ParseIP(host); host != "localhost" && (ip == nil || !ip.IsLoopback()) {
		return nil, fmt.Errorf("listen address %q: the simulator listens on loopback only, such as 127.0.0.1:2080", addr)
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("listen on %q: %w", addr, err)
	}
	return l, nil
}

func (s *Server) serve() {
	s.wg.Go(func() { s.accept(s.apnsL, s.apns.serveConn) })
	s.wg.Go(func() { s.accept(s.smtpL, s.smtp.serveConn) })
	s.wg.Go(func() { s.accept(s.fcmL, s.fcm.serveConn) })
	s.wg.Go(func() { _ = s.web.Serve(s.httpL) })
}

// accept runs serve for each new connection. It closes the connection when serve returns or the Server closes.
func (s *Server) accept(l net.Listener, serve func(net.Conn)) {
	for {
		nc, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			// The process is probably out of file descriptors, so pause and retry. The kernel
			// queues new connections in the meantime.
			if !s.sleep(10 * time.Millisecond) {
				return
			}
			continue
		}
		s.wg.Go(func() {
			ended := make(chan struct{})
			s.wg.Go(func() {
				select {
				case <-s.done:
				case <-ended:
				}
				_ = nc.Close()
			})
			serve(nc)
			close(ended)
		})
	}
}

// sleep waits for d, or indefinitely if d is negative. It returns false if the
// server closes first.
func (s *Server) sleep(d time.Duration) bool {
	var after <-chan time.Time
	if d >= 0 {
		t := time.NewTimer(d)
		defer t.Stop()
		after = t.C
	}
	select {
	case <-after:
		return true
	case <-s.done:
		return false
	}
}

// Close drops every connection and closes the log.
func (s *Server) Close() error {
	var err error
	s.closeOnce.Do(func() {
		close(s.done)
		s.closeListeners()
		_ = s.web.Close()
		s.wg.Wait()
		err = s.journal.Close()
	})
	return err
}

func (s *Server) closeListeners() {
	for _, c := range []io.Closer{s.apnsL, s.smtpL, s.httpL, s.fcmL} {
		if l, ok := c.(net.Listener); ok && l != nil {
			_ = l.Close()
		}
	}
}

// APNsURL returns the base URL of the simulated APNs.
func (s *Server) APNsURL() string { return "https://" + s.apnsL.Addr().String() }

// FCMURL returns the base URL of the simulated FCM, without /v1. It is also that of the simulated Expo.
func (s *Server) FCMURL() string { return "https://" + s.fcmL.Addr().String() }

// SMTPAddr returns the host:port of the SMTP server.
func (s *Server) SMTPAddr() string { return s.smtpL.Addr().String() }

// HTTPURL returns the base URL of the Twilio API, email APIs, webhook receiver and control
// endpoints.
func (s *Server) HTTPURL() string { return "http://" + s.httpL.Addr().String() }

// ServeHTTP serves the endpoints of HTTPURL, so that another server can offer those under /_simulate/.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.web.Handler.ServeHTTP(w, r) }

// CAFile returns the path of the CA certificate that clients must trust.
func (s *Server) CAFile() string { return s.files.CAFile }

// Files returns the simulator's credentials and file paths.
func (s *Server) Files() Files { return s.files }

// SetFaults replaces all faults. It panics if CheckFaults rejects them.
func (s *Server) SetFaults(f []Fault) {
	if err := CheckFaults(f); err != nil {
		panic(err)
	}
	s.faults.set(f)
}

// Effects returns all log entries in order, including requests that were not
// delivered.
func (s *Server) Effects() []Entry {
	entries, err := s.journal.reader.read(s.journal.path)
	if err != nil {
		// Callers cannot recover from an unreadable log, and an empty result would
		// wrongly suggest that nothing was sent.
		panic(err)
	}
	return entries
}

// Inbox returns the messages that recipients see, from the whole log. See [Collapse]. Unlike the
// HTTP inbox, it has no content or size limit, and DELETE does not affect it.
func (s *Server) Inbox() []Message { return Collapse(s.Effects()) }
