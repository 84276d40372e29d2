package service_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (s *logBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.Write(p)
}

func (s *logBuffer) contains(words string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Contains(s.text.String(), words)
}

// Unsafe store settings are reported in the log and in /readyz with their remedy, unless
// accepted_settings lists them.
func TestStores_ReportUnsafeSettings(t *testing.T) {
	t.Parallel()
	info := servertest.Contains("\r\ninfo\r\n")
	changed := func(t *testing.T, reply func([]byte) []byte) string {
		proxy := servertest.NewProxy(t, servertest.SharedRedis(t).Addr())
		proxy.ChangeReply(info, reply)
		return "redis://" + proxy.Addr() + "/0"
	}
	older := regexp.MustCompile(`redis_version:\d`)
	refused := func([]byte) []byte { return []byte("-ERR unknown command 'info'\r\n") }
	well := func(t *testing.T) string { return servertest.SharedRedis(t).URL() }
	for name, c := range map[string]struct {
		claims func(*testing.T) string
		pool   string // PgBouncer's pool mode, or "" to connect directly
		accept string
		part   string // the degraded component, or "" if there is none
		words  string
	}{
		"as they should be": {claims: well},
		"Redis 6": {claims: func(t *testing.T) string {
			return changed(t, func(reply []byte) []byte { return older.ReplaceAll(reply, []byte("redis_version:6")) })
		}, part: "redis_config", words: "upgrade Redis"},
		"a node of a cluster": {claims: func(t *testing.T) string { return servertest.SharedRedisCluster(t).Nodes()[1].URL() },
			part: "redis_config", words: "to redis+cluster://"},
		"INFO is blocked":           {claims: func(t *testing.T) string { return changed(t, refused) }, part: "redis_config", words: "accepted_settings: [info]"},
		"INFO is blocked, accepted": {claims: func(t *testing.T) string { return changed(t, refused) }, accept: "info"},
		"PgBouncer by session":      {claims: well, pool: "session"},
		"PgBouncer by transaction":  {claims: well, pool: "transaction", accept: "statement_timeout", part: "ledger_config", words: "connect directly"},
		"PgBouncer, accepted":       {claims: well, pool: "transaction", accept: "pooler, statement_timeout"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := servertest.SharedPostgres(t)
			ledger := server.Database(t)
			if c.pool != "" {
				ledger = servertest.NewPgBouncer(t, server, "pool_mode = "+c.pool).URL(ledger)
			}
			if _, err := postgres.Migrate(t.Context(), ledger); err != nil {
				t.Fatal(err)
			}
			dir, log := t.TempDir(), new(logBuffer)
			err := os.CopyFS(dir, fstest.MapFS{config.FileName: {Data: []byte(
				"listen: {http: \"127.0.0.1:0\"}\nledger: " + ledger + "\nclaims: " + c.claims(t) + "\naccepted_settings: [" + c.accept + "]\n")},
				"policies/.keep": {}, "templates/.keep": {}})
			if err != nil {
				t.Fatal(err)
			}
			p, err := config.Load(config.Sources{File: filepath.Join(dir, config.FileName), Required: true}, os.Getenv)
			if err != nil {
				t.Fatal(err)
			}
			s, err := service.Open(t.Context(), p, service.Options{Log: slog.New(slog.NewTextHandler(log, nil))})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = s.Close() })
			defer runService(t, s)()

			var ready struct{ Degraded, Faults []string }
			tick := time.NewTicker(20 * time.Millisecond)
			defer tick.Stop()
			for end := time.Now().Add(time.Minute); ; <-tick.C {
				answer, err := http.Get(s.URL() + "/readyz")
				if err != nil {
					t.Fatal(err)
				}
				ready.Degraded, ready.Faults = nil, nil
				err = json.NewDecoder(answer.Body).Decode(&ready)
				_ = answer.Body.Close()
				if err != nil {
					t.Fatal(err)
				}
				text := strings.Join(ready.Faults, "\n")
				if c.part == "" && (text != "" || log.contains("weakens")) {
					t.Fatalf("got %q, want nothing to be wrong", text)
				}
				if c.part == "" && len(ready.Degraded) == 0 || c.part != "" && strings.HasPrefix(text, c.part+": ") && strings.Contains(text, c.words) && log.contains(c.words) {
					break
				}
				if time.Now().After(end) {
					t.Fatalf("got %q, %q, want %q with %q, there and in the log", ready.Degraded, ready.Faults, c.part, c.words)
				}
			}
			sizes := "connections.write_pool=8 connections.read_pool=4"
			if c.pool == "session" {
				sizes = "connections.write_pool=3 connections.read_pool=2"
			}
			if want := "connections.pooler=" + cmp.Or(c.pool, "none") + " " + sizes; !log.contains(want) {
				t.Errorf("the log lacks %q", want)
			}
		})
	}
}
