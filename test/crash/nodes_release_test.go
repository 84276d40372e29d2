package crash

import (
	"bytes"
	"crypto/sha1"
	"encoding/hex"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// claimScriptSHA1 returns the SHA-1 by which Redis identifies a script of package claims.
func claimScriptSHA1(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile("../../claims/" + name)
	if err != nil {
		t.Fatal(err)
	}
	sum := sha1.Sum(text)
	return []byte(hex.EncodeToString(sum[:]))
}

// The provider throttles a request, and the Redis call that releases the claim is lost, in one case during an outage
// that outlasts the lease. The retry must not wait for the claim to expire, because a claim with a permit lasts as
// long as a tombstone.
func TestNodes_ReleaseOfAClaimIsLost(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	for name, away := range map[string]time.Duration{"its reply": 0, "for longer than the call": 5 * time.Second} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			sim := e2e.StartProviders(t)
			redis := servertest.NewRedis(t)
			toRedis := servertest.NewProxy(t, redis.Addr())
			dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"claim_first": chaosPolicy(notifier.OrderClaimFirst, "4s")})
			database := e2e.LedgerDatabase(t)
			c := e2e.NewCluster(t, testkit.Binary(t, "faultpoint"), dir, 1, database, database, toRedis.URL(redis.URL()))
			m := e2e.Message{Key: "a", Type: "claim_first", Recipient: "u", To: e2e.AddressesFor(sim, "apns", 1), Data: map[string]string{"text": "x"}}
			sim.SetFaults([]simulate.Fault{{Channel: "apns", Address: m.Address(), Times: 1, Kind: simulate.FaultStatus, Status: http.StatusTooManyRequests, Reason: "TooManyRequests"}})

			release := claimScriptSHA1(t, "release.lua")
			lost := toRedis.DropReply(func(request []byte) bool { return bytes.Contains(request, release) }, 1)
			if away > 0 {
				lost = toRedis.DropRequest(func(request []byte) bool { return bytes.Contains(request, release) }, 1)
			}
			id, err := c.Nodes[0].Send(m)
			if err != nil {
				t.Fatal(err)
			}
			select {
			case <-lost:
			case <-time.After(testkit.Timeout):
				t.Fatal("the claim was not given back")
			}
			if away > 0 {
				// Start the outage before the release is retried on a new connection.
				toRedis.Blackhole(true)
				toRedis.Cut()
				testkit.Eventually(t, "redis is away", func() bool { parts, _ := c.Nodes[0].ReadDegradedComponents(); return len(parts) > 0 })
				<-time.After(away)
				toRedis.Blackhole(false)
			}
			if n := c.Nodes[0].AwaitFinished([]string{id})[0]; n.State != notifier.StateSent {
				t.Errorf("got %s, want sent", n.State)
			}
			c.AwaitAllFinished()
			c.CheckLedger()
		})
	}
}
