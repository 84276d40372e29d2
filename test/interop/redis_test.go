//go:build interop

package interop

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/engine/rates"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// A node reports a Redis that is too old for frequency caps. It accepts Valkey, which identifies
// itself as Redis 7.
func TestRedis_OlderOnesAndOthers(t *testing.T) {
	bin := testkit.Binary(t)
	for program, want := range map[string]string{"redis-6": "redis_config: the Redis server version is 6.2", "valkey": ""} {
		t.Run(program, func(t *testing.T) {
			claims := startCachedRedis(t, program)
			dir := t.TempDir()
			for name, text := range map[string]string{
				"notifier.yaml": "listen: {http: \"127.0.0.1:0\"}\nledger: " + servertest.SharedPostgres(t).Database(t) + "\nclaims: " + claims +
					"\nchannels: {webhook: {out: {secrets: {default: [whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwTESTTESTTEST]}}}}\n",
				"policies/note.yaml":          "order: claim_first\nchannels: [{channel: webhook}]\n",
				"templates/note/webhook.yaml": "body: {text: hello}\n",
			} {
				file := filepath.Join(dir, name)
				if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
					t.Fatal(err)
				}
			}
			url, _ := startServer(t, dir, bin)
			var ready struct{ Degraded, Faults []string }
			if status := requestJSON(t, http.MethodGet, url+"/readyz", "", "", &ready); status != http.StatusOK {
				t.Fatalf("got %d, want 200", status)
			}
			if got := strings.Join(ready.Faults, "\n"); !strings.HasPrefix(got, want) || (want == "") != (got == "") {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

// startCachedRedis starts one of the servers that redis.sh installs, and returns its URL.
func startCachedRedis(t *testing.T, program string) string {
	t.Helper()
	folder, err := filepath.Abs(filepath.Join(".cache", program))
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", folder+string(os.PathListSeparator)+os.Getenv("PATH"))
	return servertest.NewRedis(t).URL()
}

// Redis 7.2.0 to 7.2.4 pass a script's multiples of 100,000,000 to commands in exponent form, which is not an integer.
func TestRedis_RoundNumbers(t *testing.T) {
	const round = 100_000_000 * time.Millisecond
	client, err := redisscript.Open(startCachedRedis(t, "redis-7.2"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, runner := t.Context(), redisscript.NewRunner(client).Patient(time.Minute)
	if got := client.Eval(ctx, `return redis.call('ECHO', 1e8)`, nil).Val(); got != "1e+8" {
		t.Fatalf("this server formats 1e8 as %v, want a server that uses exponent form", got)
	}
	check := func(call string, err error) {
		t.Helper()
		if err != nil {
			t.Errorf("%s: %v", call, err)
		}
	}

	counters := caps.NewRedis(runner, "round")
	_, err = counters.Spend(ctx, "u", "h", []caps.Cap{{Name: "large", Key: "large", Limit: 1, Window: 64 * round, Large: true}})
	check("spend on a large cap", err)
	exact := caps.Cap{Name: "exact", Key: "exact", Limit: 1, Window: 2 * round}
	for _, unit := range []string{"first", "second"} {
		check("fill "+unit, counters.Fill(ctx, exact, unit, "h", time.UnixMilli(0).Add(time.Since(time.UnixMilli(0)).Truncate(round))))
	}

	store, claim := claims.NewRedis(runner, "round"), claims.Claim{Key: "a", Fence: 1, Owner: "node"}
	for _, ttl := range []time.Duration{round, 2 * round} { // the second call extends the claim
		_, err = store.Acquire(ctx, claim, ttl)
		check("acquire", err)
		_, err = store.AcquireNext(ctx, "b", "node", ttl)
		check("acquire the next fence", err)
	}
	for _, ttl := range []time.Duration{3 * round, 4 * round} {
		check("settle", store.WriteTombstone(ctx, claim, "sent", ttl))
	}

	_, err = rates.NewRedis(runner, "round").Take(ctx, rates.Pace{Key: "slow", Every: round / 4, Ahead: round / 2}, 1)
	check("take a slot", err)
	if failed := client.Info(ctx, "errorstats").Val(); strings.Contains(failed, "errorstat_ERR") {
		t.Errorf("Redis rejected commands:\n%s", failed)
	}
}
