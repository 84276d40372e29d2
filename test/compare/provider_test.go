//go:build measure

package compare

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit"
)

// latency is the time between a push's arrival and the provider's response.
const latency = 100 * time.Millisecond

// provider is a minimal APNs server. Unlike the simulator, it records whether the sender was alive for each response.
type provider struct {
	address, caFile, keyFile string
	certificates             []tls.Certificate
	server                   *http.Server
	// unavailable makes the provider discard each push, and respond with 503.
	unavailable atomic.Bool

	mu sync.Mutex
	// messages is keyed by device token, which is unique to each message.
	messages map[string]*message
}

type message struct {
	fault     string
	sender    *sender
	submitted time.Time
	// delay is the time until the first arrival.
	delay time.Duration
	// inFlight counts the arrivals whose connection or sender ended before the response.
	arrivals, inFlight int
}

func newProvider(t *testing.T) *provider {
	issuer := httptest.NewTLSServer(nil) // it has a certificate for the loopback address
	issuer.Close()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	requireNoError(t, err)
	encodedKey, err := x509.MarshalPKCS8PrivateKey(key)
	requireNoError(t, err)
	p := &provider{
		address:      testkit.FreeAddress(t),
		caFile:       writePEM(t, "CERTIFICATE", issuer.Certificate().Raw),
		keyFile:      writePEM(t, "PRIVATE KEY", encodedKey),
		certificates: issuer.TLS.Certificates,
		messages:     map[string]*message{},
	}
	requireNoError(t, p.listen())
	t.Cleanup(func() { p.server.Close() })
	return p
}

func writePEM(t *testing.T, kind string, der []byte) (file string) {
	file = filepath.Join(t.TempDir(), "file.pem")
	requireNoError(t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600))
	return file
}

func (p *provider) url() string { return "https://" + p.address }

func (p *provider) listen() error {
	listener, err := net.Listen("tcp", p.address)
	if err != nil {
		return err
	}
	p.server = &http.Server{Handler: p, TLSConfig: &tls.Config{Certificates: p.certificates}, ErrorLog: log.New(io.Discard, "", 0)}
	go p.server.ServeTLS(listener, "", "")
	return nil
}

// expect registers a new message, and returns its device token.
func (p *provider) expect(fault string, s *sender) (token string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	token = fmt.Sprintf("%064x", len(p.messages)+1)
	p.messages[token] = &message{fault: fault, sender: s, submitted: time.Now()}
	return token
}

func (p *provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		return
	}
	w.Header().Set("apns-id", r.Header.Get("apns-id"))
	if p.unavailable.Load() {
		time.Sleep(latency)
		w.WriteHeader(http.StatusServiceUnavailable)
		io.WriteString(w, `{"reason": "ServiceUnavailable"}`)
		return
	}
	token := path.Base(r.URL.Path)
	if strings.Trim(token, "0") == "" { // a live check
		w.WriteHeader(http.StatusBadRequest)
		io.WriteString(w, `{"reason": "BadDeviceToken"}`)
		return
	}
	m := p.recordArrival(token)
	caller := m.sender.process.Load()
	time.Sleep(latency)
	// A killed process's connection can stay open for longer than the latency.
	if r.Context().Err() != nil || caller.killed.Load() {
		p.mu.Lock()
		defer p.mu.Unlock()
		m.inFlight++
	}
}

func (p *provider) recordArrival(token string) *message {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := p.messages[token]
	if m.arrivals == 0 {
		m.delay = time.Since(m.submitted)
	}
	m.arrivals++
	return m
}

// costOf sums the messages that were submitted to a sender during a fault.
func (p *provider) costOf(fault string, s *sender) (c cost) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.messages {
		if m.fault != fault || m.sender != s {
			continue
		}
		c.accepted++
		c.inFlight += m.inFlight
		c.slowest = max(c.slowest, m.delay)
		if m.arrivals == 0 {
			c.lost++
		} else {
			c.duplicates += m.arrivals - 1
		}
	}
	return c
}
