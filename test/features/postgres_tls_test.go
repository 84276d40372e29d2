package features

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// The ledger and the relay send their password only to a Postgres server that they have verified.
func TestPostgresTLS_PasswordNeedsAVerifiedServer(t *testing.T) {
	t.Parallel()
	const (
		password = "hunter2"
		trusted  = "server.pem"
		other    = "other.pem"
	)
	for _, c := range []struct {
		name          string
		certificateIP string
		systemCA      string
		query         string
		wantError     string
	}{
		{"verify-ca, another host", "127.0.0.2", trusted, "sslmode=verify-ca", "set sslrootcert"},
		{"verify-ca, the same host", "127.0.0.1", trusted, "sslmode=verify-ca", loginRejection},
		{"verify-ca with sslrootcert, another host", "127.0.0.2", other, "sslmode=verify-ca&sslrootcert=" + trusted, loginRejection},
		{"verify-full, another host", "127.0.0.2", trusted, "sslmode=verify-full", "a host name that the certificate lists"},
		{"verify-full, an unknown CA", "127.0.0.1", other, "sslmode=verify-full", "set sslrootcert"},
	} {
		for _, command := range []string{"migrate", "relay"} {
			t.Run(c.name+"/"+command, func(t *testing.T) {
				t.Parallel()
				certificate, serverPEM := selfSignedFor(t, c.certificateIP)
				_, otherPEM := selfSignedFor(t, c.certificateIP)
				server := startLoginServer(t, certificate)
				url := fmt.Sprintf("postgres://shop:%s@%s/shop?%s", password, server.Addr(), c.query)
				unused := testkit.FreeAddress(t)

				cmd := exec.Command(testkit.Binary(t), command)
				if command == "relay" {
					cmd.Args = append(cmd.Args, "-source", url, "-server", "http://"+unused)
				}
				cmd.Dir = t.TempDir()
				cmd.Env = []string{"HOME=" + cmd.Dir, "SSL_CERT_FILE=" + c.systemCA, "SSL_CERT_DIR=" + t.TempDir()}
				testkit.WriteFiles(t, cmd.Dir, map[string]string{
					trusted:        serverPEM,
					other:          otherPEM,
					e2e.ConfigName: fmt.Sprintf("ledger: %s\nclaims: redis://%s\n", url, unused),
				})
				out, err := cmd.CombinedOutput()
				if err == nil || !strings.Contains(string(out), c.wantError) || strings.Contains(string(out), password) {
					t.Errorf("got %v, want an error with %q and without the password\n%s", err, c.wantError, out)
				}
				if got, want := server.gotPassword.Load(), c.wantError == loginRejection; got != want {
					t.Errorf("password sent: got %t, want %t", got, want)
				}
			})
		}
	}
}

func selfSignedFor(t *testing.T, ip string) (certificate tls.Certificate, asPEM string) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.ParseIP(ip)}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	certificate = tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}
	return certificate, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

const loginRejection = "password authentication failed"

// loginServer imitates a Postgres server that requests a password over TLS, and rejects it.
type loginServer struct {
	net.Listener
	gotPassword atomic.Bool
}

func startLoginServer(t *testing.T, certificate tls.Certificate) *loginServer {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	s := &loginServer{Listener: listener}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			_ = s.rejectLogin(conn, certificate) // the client reports the error
			_ = conn.Close()
		}
	}()
	return s
}

func (s *loginServer) rejectLogin(conn net.Conn, certificate tls.Certificate) error {
	if _, err := pgproto3.NewBackend(conn, conn).ReceiveStartupMessage(); err != nil { // the request for TLS
		return err
	}
	if _, err := conn.Write([]byte("S")); err != nil {
		return err
	}
	conn = tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{certificate}})
	backend := pgproto3.NewBackend(conn, conn)
	if _, err := backend.ReceiveStartupMessage(); err != nil {
		return err
	}
	backend.Send(&pgproto3.AuthenticationCleartextPassword{})
	if err := backend.Flush(); err != nil {
		return err
	}
	message, err := backend.Receive()
	if err != nil {
		return err
	}
	if _, ok := message.(*pgproto3.PasswordMessage); ok {
		s.gotPassword.Store(true)
	}
	backend.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: "28P01", Message: loginRejection})
	return backend.Flush()
}
