package service

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	pacing "github.com/notifier/notifier/internal/engine/rates"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// The store reports each script that Redis denies, with the remedy.
func TestStores_ReportDeniedScripts(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	client, err := redisscript.Open(server.AsNode(t, filepath.Join("..", "..", "..", "deploy", "redis.conf")))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := server.Client().Do(t.Context(), "acl", "setuser", "node", "-hgetall").Err(); err != nil {
		t.Fatal(err)
	}
	s := &stores{}
	s.useRedis(client, "a-ledger")
	if got, err := s.rates.Take(t.Context(), pacing.Pace{Key: "k", Every: time.Second}, 1); err != nil || got.N != 1 {
		t.Errorf("got %+v, %v, want a slot of this node's share", got, err)
	}
	refused := s.shared.Refused()
	if len(refused) != 1 || !strings.Contains(refused[0], "rates/take.lua") || !strings.Contains(refused[0], "deploy/redis.conf") {
		t.Errorf("got %q, want the script and what to do", refused)
	}
}
