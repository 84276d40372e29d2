package channels

import (
	"bufio"
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

func newTrustingURLClient(t *testing.T, server *httptest.Server) *http.Client {
	t.Helper()
	client, err := NewURLClient(AccountConfig{AllowPrivate: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.CloseIdleConnections)
	transport := baseTransport(client)
	transport.IdleConnTimeout = 0 // a slow machine must reuse connections too
	transport.TLSClientConfig.RootCAs = x509.NewCertPool()
	transport.TLSClientConfig.RootCAs.AddCert(server.Certificate())
	return client
}

// Go's TLS server cannot renegotiate, so this test needs OpenSSL's.
func TestURLClient_RenegotiatesOnce(t *testing.T) {
	t.Parallel()
	if version, _ := exec.Command("openssl", "version").Output(); !bytes.HasPrefix(version, []byte("OpenSSL 3")) {
		t.Skip("OpenSSL 3 is not installed")
	}
	identity := httptest.NewTLSServer(nil)
	identity.Close()
	address := testkit.FreeAddress(t)
	commands, awaitLine := startOpenSSL(t, address, identity.TLS.Certificates[0])
	client := newTrustingURLClient(t, identity)
	results := make(chan Result, 1)
	postAndRenegotiate := func() {
		go func() { results <- postForResult(t.Context(), client, "https://"+address) }()
		awaitLine("{}")
		fmt.Fprintln(commands, "R") // renegotiates, and requests a client certificate
	}

	postAndRenegotiate()
	awaitLine("write finished")
	fmt.Fprint(commands, emptyResponse)
	if got := <-results; got.Outcome != notifier.OutcomeSent {
		t.Fatalf("first renegotiation: got %+v, want sent", got)
	}

	postAndRenegotiate()
	awaitLine("no renegotiation")
	if got := <-results; got.Outcome != notifier.OutcomeUnknown {
		t.Errorf("second renegotiation: got %+v, want unknown", got)
	}
}

// startOpenSSL starts a TLS 1.2 server, and returns its input and a function that reads its output up to a given text.
func startOpenSSL(t *testing.T, address string, identity tls.Certificate) (commands io.Writer, awaitLine func(text string)) {
	t.Helper()
	key, _ := x509.MarshalPKCS8PrivateKey(identity.PrivateKey)
	file := filepath.Join(t.TempDir(), "server.pem")
	blocks := slices.Concat(
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: identity.Certificate[0]}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	if err := os.WriteFile(file, blocks, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	server := exec.CommandContext(ctx, "openssl", "s_server", "-accept", address, "-tls1_2", "-cert", file, "-state")
	commands, _ = server.StdinPipe()
	output, _ := server.StdoutPipe()
	server.Stderr = server.Stdout
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() })
	lines := bufio.NewScanner(output)
	awaitLine = func(text string) {
		t.Helper()
		for lines.Scan() {
			t.Log(lines.Text())
			if strings.Contains(lines.Text(), text) {
				return
			}
		}
		t.Fatalf("openssl ended without printing %q", text)
	}
	awaitLine("ACCEPT")
	return commands, awaitLine
}

// The record types of RFC 5246 section 6.2.1.
const (
	alertRecord     = 21
	handshakeRecord = 22
	dataRecord      = 23
)

// recordWriter takes over a server's connection, to write TLS 1.2 records that no real server writes on demand.
type recordWriter struct {
	conn     net.Conn
	aead     cipher.AEAD
	salt     []byte
	sequence uint64
}

// newRecordWriter derives the server's key for AES-128-GCM (RFC 5246 section 6.3). The server's random must be zero.
func newRecordWriter(conn net.Conn, keyLog string) *recordWriter {
	var clientRandom, masterSecret []byte
	_, _ = fmt.Sscanf(keyLog, "CLIENT_RANDOM %x %x", &clientRandom, &masterSecret)
	sign := func(parts ...[]byte) []byte {
		mac := hmac.New(sha256.New, masterSecret)
		mac.Write(slices.Concat(parts...))
		return mac.Sum(nil)
	}
	seed := slices.Concat([]byte("key expansion"), make([]byte, 32), clientRandom)
	keys := slices.Concat(sign(sign(seed), seed), sign(sign(sign(seed)), seed))
	block, _ := aes.NewCipher(keys[16:32])
	aead, _ := cipher.NewGCM(block)
	return &recordWriter{conn: conn, aead: aead, salt: keys[36:40]}
}

func (w *recordWriter) write(recordType byte, payload []byte) {
	header := func(size int) []byte { return binary.BigEndian.AppendUint16([]byte{recordType, 3, 3}, uint16(size)) }
	w.sequence++ // the handshake's last message had number 0
	sequence := binary.BigEndian.AppendUint64(nil, w.sequence)
	sealed := w.aead.Seal(nil, slices.Concat(w.salt, sequence), payload, slices.Concat(sequence, header(len(payload))))
	_, _ = w.conn.Write(slices.Concat(header(len(sequence)+len(sealed)), sequence, sealed))
}

// startRenegotiation sends a HelloRequest, and waits until the client has begun a handshake.
func (w *recordWriter) startRenegotiation(t *testing.T) {
	w.write(handshakeRecord, make([]byte, 4))
	reply := make([]byte, 4096)
	if _, err := w.conn.Read(reply); err != nil || reply[0] != handshakeRecord {
		t.Errorf("got record type %d and %v, want a ClientHello", reply[0], err)
	}
}

type zeroReader struct{}

func (zeroReader) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

// startRecordServer starts a server for one connection, which calls respond after reading the first request.
func startRecordServer(t *testing.T, respond func(*recordWriter)) *httptest.Server {
	var keyLog strings.Builder
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		conn, _, _ := http.NewResponseController(w).Hijack()
		raw := conn.(*tls.Conn).NetConn()
		defer raw.Close()
		respond(newRecordWriter(raw, keyLog.String()))
	}))
	server.TLS = &tls.Config{
		MaxVersion:   tls.VersionTLS12,
		CipherSuites: []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256},
		//lint:ignore SA1019 newRecordWriter needs a known server random, and a global source would affect parallel tests
		Rand:         zeroReader{},
		KeyLogWriter: &keyLog,
	}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server
}

// The receiver already has the request, so no failure proves that it was not sent.
func TestURLClient_FailedRenegotiationIsUnknown(t *testing.T) {
	t.Parallel()
	const fatal, badCertificate = 2, 42
	for name, fail := range map[string]func(*recordWriter){
		"closed connection":    func(*recordWriter) {},
		"rejected certificate": func(w *recordWriter) { w.write(alertRecord, []byte{fatal, badCertificate}) },
	} {
		server := startRecordServer(t, func(w *recordWriter) {
			w.startRenegotiation(t)
			fail(w)
		})
		if got := postForResult(t.Context(), newTrustingURLClient(t, server), server.URL); got.Outcome != notifier.OutcomeUnknown {
			t.Errorf("%s: got %+v, want unknown", name, got)
		}
	}
}

func TestURLClient_RejectedCertificateInTLS13IsNotSent(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(nil)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{MinVersion: tls.VersionTLS13, ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	defer server.Close()
	client := newTrustingURLClient(t, server)
	// A reset connection can hide the alert.
	testkit.Eventually(t, "the alert proves that the request was not sent", func() bool {
		return postForResult(t.Context(), client, server.URL).Reason == notifier.ReasonBadCredentials
	})
}

func TestURLClient_StalledRenegotiationEndsAtTheTimeout(t *testing.T) {
	t.Parallel()
	idle := make(chan struct{})
	stalled := make(chan struct{})
	server := startRecordServer(t, func(w *recordWriter) {
		w.write(dataRecord, []byte(emptyResponse))
		<-idle
		w.startRenegotiation(t)
		close(stalled)
		<-t.Context().Done()
	})
	client := newTrustingURLClient(t, server)
	if got := postForResult(t.Context(), client, server.URL); got.Outcome != notifier.OutcomeSent {
		t.Fatalf("got %+v, want sent", got)
	}
	close(idle)
	<-stalled

	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	var ended atomic.Bool
	go func() {
		postForResult(ctx, client, server.URL)
		ended.Store(true)
	}()
	testkit.Eventually(t, "the attempt ends", ended.Load)
}
