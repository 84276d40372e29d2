// Package testkit holds test helpers: binaries, polling, ports and fixtures.
//
// To check that output omits a short word, choose one with a letter from w to z, which no random ID contains.
package testkit

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

// Client is an HTTP client that does not reuse connections, because tests kill and restart their servers.
var Client = &http.Client{
	Transport: &http.Transport{DisableKeepAlives: true},
	Timeout:   10 * time.Second,
}

// FreeAddress reserves an unused loopback TCP address until the test ends. It avoids the
// kernel's ephemeral ports and those of servertest, whose servers may be temporarily stopped.
//
// The UDP port of the same number serves as a lock across processes. Without it, two tests
// could pick one port before either listens, and one would then talk to the other's server.
func FreeAddress(t testing.TB) string {
	t.Helper()
	for range 100 {
		addr := fmt.Sprintf("127.0.0.1:%d", 22_000+rand.IntN(10_000))
		lock, err := net.ListenPacket("udp", addr)
		if err != nil {
			continue
		}
		t.Cleanup(func() { _ = lock.Close() })
		l, err := net.Listen("tcp", addr)
		if err != nil {
			continue
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		return addr
	}
	t.Fatal("no free port after 100 attempts")
	return ""
}

// WriteFiles creates files under dir. The keys are slash-separated paths.
func WriteFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, content := range files {
		name = filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// AllowKeyless is the environment entry with which serve and check accept a project that has no API key.
const AllowKeyless = "NOTIFIER_ALLOW_KEYLESS=1"

// HashKey returns the hash of an API key as it appears in the configuration.
func HashKey(key string) string {
	sum := sha256.Sum256([]byte(key))
	return hex.EncodeToString(sum[:])
}

// Suppression is a suppression as the API returns it.
type Suppression struct {
	notifier.Suppression
	Address string `json:"address"`
}

// Suppressions lists a server's active suppressions that match query.
func Suppressions(t *testing.T, base, query string) []Suppression {
	t.Helper()
	res, err := Client.Get(base + "/v1/suppressions?" + query)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	var page struct {
		Suppressions []Suppression `json:"suppressions"`
	}
	if err := json.NewDecoder(res.Body).Decode(&page); err != nil || res.StatusCode != http.StatusOK {
		t.Fatalf("list the suppressions: %s, %v", res.Status, err)
	}
	return page.Suppressions
}

// Timeout is how long a test waits for a condition. It only detects hangs and is not a latency requirement.
const Timeout = 3 * time.Minute

// Eventually polls cond until it is true, and fails the test after Timeout.
func Eventually(t testing.TB, what string, cond func() bool) {
	t.Helper()
	if !Within(Timeout, cond) {
		t.Fatalf("timed out after %s waiting until %s", Timeout, what)
	}
}

// Within polls cond with backoff and reports whether it became true within limit.
func Within(limit time.Duration, cond func() bool) bool {
	deadline := time.Now().Add(limit)
	for pause := 2 * time.Millisecond; ; pause = min(pause*5/4, 100*time.Millisecond) {
		if cond() {
			return true
		}
		if time.Now().After(deadline) {
			return false
		}
		<-time.After(pause)
	}
}
