// Package mailserver is an SMTP server for tests of the permit. A test can stop its dialogue before any reply.
//
// Unlike the simulator, it delivers a text that has no final dot, as some relays do. It therefore reveals every byte of
// an email that leaves too early.
package mailserver

import (
	"bufio"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"
)

// Stage names the event that the server is about to reply to.
type Stage string

// The stages of a dialogue, in order.
const (
	Connect Stage = "connect"
	Hello   Stage = "EHLO"
	Mail    Stage = "MAIL"
	Rcpt    Stage = "RCPT"
	Data    Stage = "DATA"
	Dot     Stage = "dot"
)

// Config configures a Server. The zero value replies at once.
type Config struct {
	// Greeting follows the code 220.
	Greeting string
	// Latency delays every reply.
	Latency time.Duration
}

// Server accepts every email, without TLS or a login.
type Server struct {
	cfg      Config
	listener net.Listener
	closed   chan struct{}

	mu      sync.Mutex
	conns   map[net.Conn]bool
	holds   map[Stage][]*Hold
	reached map[Stage]int
	// arrivals lists the times of each recipient's texts.
	arrivals map[string][]time.Time
	blank    int
}

// Start starts a server on the loopback address, which runs until the test ends.
func Start(t testing.TB, cfg Config) *Server {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{
		cfg: cfg, listener: listener, closed: make(chan struct{}),
		conns: map[net.Conn]bool{}, holds: map[Stage][]*Hold{}, reached: map[Stage]int{}, arrivals: map[string][]time.Time{},
	}
	t.Cleanup(func() {
		close(s.closed)
		_ = listener.Close()
		s.HangUp()
	})
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go s.serve(conn)
		}
	}()
	return s
}

// Addr returns the server's host and port.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// Arrivals returns the time of each complete or partial text for an address.
func (s *Server) Arrivals(address string) []time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.arrivals[address]
}

// Copies returns the number of complete or partial texts for an address.
func (s *Server) Copies(address string) int { return len(s.Arrivals(address)) }

// Blank returns the number of connections that closed between DATA and the first byte of the text.
func (s *Server) Blank() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.blank
}

// Reached returns how many dialogues have reached a stage.
func (s *Server) Reached(at Stage) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reached[at]
}

// Connections returns the number of open connections.
func (s *Server) Connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

// HangUp closes every open connection.
func (s *Server) HangUp() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for conn := range s.conns {
		_ = conn.Close()
	}
}

// A Hold withholds one reply.
type Hold struct {
	reached chan struct{}
	reply   chan string
}

// Hold withholds the reply of the next dialogue that reaches a stage and has no earlier hold there.
func (s *Server) Hold(at Stage) *Hold {
	h := &Hold{reached: make(chan struct{}), reply: make(chan string, 1)}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.holds[at] = append(s.holds[at], h)
	return h
}

// IsReached reports whether a dialogue has reached the hold.
func (h *Hold) IsReached() bool {
	select {
	case <-h.reached:
		return true
	default:
		return false
	}
}

// Release sends the usual reply. It can be called before the hold is reached.
func (h *Hold) Release() { h.reply <- "" }

// ReleaseWith is like Release, but sends another reply.
func (h *Hold) ReleaseWith(reply string) { h.reply <- reply }

func (s *Server) serve(conn net.Conn) {
	s.mu.Lock()
	s.conns[conn] = true
	s.mu.Unlock()
	defer func() {
		_ = conn.Close()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.conns, conn)
	}()
	in := bufio.NewReader(conn)
	s.reply(conn, Connect, "220 mail.test ESMTP "+s.cfg.Greeting)
	var recipient string
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return
		}
		verb, argument, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch at := Stage(verb); {
		case at == Data:
			s.reply(conn, Data, "354 Send the text")
			if !s.readText(in, recipient) {
				return
			}
			s.reply(conn, Dot, "250 2.0.0 Queued")
		case at == Rcpt:
			recipient = strings.Trim(strings.TrimPrefix(argument, "TO:"), "<>")
			fallthrough
		default:
			s.reply(conn, at, "250 OK")
		}
	}
}

// reply sends the reply of a stage. It ignores a failed write, because the next read fails too.
func (s *Server) reply(conn net.Conn, at Stage, text string) {
	if h := s.enterStage(at); h != nil {
		close(h.reached)
		select {
		case other := <-h.reply:
			if other != "" {
				text = other
			}
		case <-s.closed:
		}
	}
	time.Sleep(s.cfg.Latency)
	_, _ = io.WriteString(conn, text+"\r\n")
}

// enterStage counts a dialogue at a stage, and returns its hold or nil.
func (s *Server) enterStage(at Stage) *Hold {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reached[at]++
	if len(s.holds[at]) == 0 {
		return nil
	}
	h := s.holds[at][0]
	s.holds[at] = s.holds[at][1:]
	return h
}

// readText records a text at its first byte, and reports whether its final dot arrived.
func (s *Server) readText(in *bufio.Reader, recipient string) bool {
	_, err := in.Peek(1)
	s.mu.Lock()
	if err == nil {
		s.arrivals[recipient] = append(s.arrivals[recipient], time.Now())
	} else {
		s.blank++
	}
	s.mu.Unlock()
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return false
		}
		if line == ".\r\n" {
			return true
		}
	}
}
