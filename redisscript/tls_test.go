package redisscript_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	file string
}

func writePEM(t *testing.T, name, kind string, der []byte) string {
	t.Helper()
	if err := os.WriteFile(name, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func issueCertificate(t *testing.T, of *x509.Certificate, by *authority) (der []byte, key *ecdsa.PrivateKey) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	of.SerialNumber, of.NotBefore, of.NotAfter = big.NewInt(1), time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	parent, signer := of, key
	if by != nil {
		parent, signer = by.cert, by.key
	}
	if der, err = x509.CreateCertificate(rand.Reader, of, parent, &key.PublicKey, signer); err != nil {
		t.Fatal(err)
	}
	return der, key
}

func newAuthority(t *testing.T, dir, name string) *authority {
	t.Helper()
	der, key := issueCertificate(t, &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}, nil)
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return &authority{cert, key, writePEM(t, filepath.Join(dir, name+".pem"), "CERTIFICATE", der)}
}

// startTLSRedis starts a server that uses TLS and returns its address. Its certificate is valid only for host.
func startTLSRedis(t *testing.T, dir string, by *authority, host string) string {
	t.Helper()
	servertest.Program(t, "redis-server")
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "redis"}}
	if ip := net.ParseIP(host); ip != nil {
		template.IPAddresses = []net.IP{ip}
	} else {
		template.DNSNames = []string{host}
	}
	der, key := issueCertificate(t, template, by)
	private, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	certFile, keyFile := writePEM(t, filepath.Join(dir, "redis.pem"), "CERTIFICATE", der), writePEM(t, filepath.Join(dir, "redis.key"), "EC PRIVATE KEY", private)
	for range 5 { // another process may take the port first
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		addr := l.Addr().(*net.TCPAddr)
		_ = l.Close()
		r, err := servertest.StartRedis("--tls-port", strconv.Itoa(addr.Port), "--tls-cert-file", certFile, "--tls-key-file", keyFile,
			"--tls-ca-cert-file", by.file, "--tls-auth-clients", "no")
		if err == nil {
			t.Cleanup(func() { _ = r.Stop() })
			return addr.String()
		}
	}
	t.Fatal("no server that speaks TLS in five tries")
	return ""
}

// A TLS server is accepted only if the CA in the URL signed its certificate.
func TestTLS_VerifiesServerCertificate(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ours, others := newAuthority(t, dir, "ours"), newAuthority(t, dir, "others")
	addr := startTLSRedis(t, dir, ours, "127.0.0.1")
	script := redisscript.New(`return redis.call('SET', KEYS[1], ARGV[1]) and redis.call('GET', KEYS[1])`)
	for name, c := range map[string]struct {
		url string
		ok  bool
	}{
		"its authority":      {"rediss://" + addr + "/0?ca_file=" + ours.file, true},
		"another authority":  {"rediss://" + addr + "/0?ca_file=" + others.file, false},
		"the system's":       {"rediss://" + addr + "/0", false},
		"without encryption": {"redis://" + addr + "/0", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			client, err := redisscript.Open(c.url)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = client.Close() })
			got, err := redisscript.NewRunner(client).Run(t.Context(), script, []string{"k"}, "v")
			if c.ok && (err != nil || got != "v") {
				t.Errorf("got %v, %v, want v", got, err)
			}
			if !c.ok && !errors.Is(err, redisscript.ErrUnreachable) {
				t.Errorf("got %v, %v, want it not to be reached", got, err)
			}
		})
	}
	for _, url := range []string{"rediss://h?ca_file=/hunter2", "rediss://h?ca_file=" + filepath.Join(dir, "redis.key"), "redis://h?ca_file=" + ours.file} {
		if _, err := redisscript.Open(url); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want an error without any of it", url, err)
		}
	}
}

// A Cluster node's announced address is verified against that address and the URL's host names, and nothing else.
func TestTLS_AnnouncedAddress(t *testing.T) {
	t.Parallel()
	ours := newAuthority(t, t.TempDir(), "ours")
	others := newAuthority(t, t.TempDir(), "others")
	for name, c := range map[string]struct {
		by   *authority
		host string
		ok   bool
	}{
		"a name in the URL":        {ours, "localhost", true},
		"its own address":          {ours, "127.0.0.1", true},
		"another name":             {ours, "cache.example.com", false},
		"another node's address":   {ours, "127.0.0.2", false},
		"the name from another CA": {others, "localhost", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := startTLSRedis(t, t.TempDir(), c.by, c.host)
			client, err := redisscript.Open("rediss+cluster://127.0.0.2:1,localhost:1?ca_file=" + ours.file)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			conn, err := client.(*redis.ClusterClient).Options().Dialer(t.Context(), "tcp", addr)
			if err == nil {
				_ = conn.Close()
			}
			switch {
			case c.ok && err != nil:
				t.Error(err)
			case !c.ok && !strings.Contains(fmt.Sprint(err), "x509"):
				t.Errorf("got %v, want a certificate error", err)
			}
		})
	}
}

// Sentinel announces the primary's IP address, although the certificate has only a name.
func TestTLS_SentinelAnnouncesAnAddress(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca := newAuthority(t, dir, "ca")
	_, primaryPort, _ := net.SplitHostPort(startTLSRedis(t, dir, ca, "localhost"))
	_, port, _ := net.SplitHostPort(testkit.FreeAddress(t))
	conf := fmt.Sprintf(`bind 127.0.0.1
port 0
tls-port %s
tls-cert-file redis.pem
tls-key-file redis.key
tls-ca-cert-file ca.pem
tls-auth-clients no
tls-replication yes
sentinel monitor main 127.0.0.1 %s 1
`, port, primaryPort)
	sentinel := exec.Command(servertest.Program(t, "redis-server"), "sentinel.conf", "--sentinel")
	sentinel.Dir = dir
	if err := errors.Join(os.WriteFile(filepath.Join(dir, "sentinel.conf"), []byte(conf), 0o600), servertest.Start(sentinel)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = errors.Join(sentinel.Process.Kill(), sentinel.Wait()) })

	client, err := redisscript.Open("rediss+sentinel://localhost:" + port + "/main?ca_file=" + ca.file)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if !testkit.Within(testkit.Timeout, func() bool {
		err = client.Set(t.Context(), "k", "v", 0).Err()
		return err == nil
	}) {
		t.Error(err)
	}
}
