//go:build interop

package interop

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/servertest"
)

// A node reports a Redis that is too old for frequency caps. It accepts Valkey, which identifies
// itself as Redis 7.
func TestRedis_OlderOnesAndOthers(t *testing.T) {
	bin := testkit.Binary(t)
	for program, want := range map[string]string{"redis-6": "redis_config: the Redis server version is 6.2", "valkey": ""} {
		t.Run(program, func(t *testing.T) {
			folder, err := filepath.Abs(filepath.Join(".cache", program))
			if err != nil {
				t.Fatal(err)
			}
			t.Setenv("PATH", folder+string(os.PathListSeparator)+os.Getenv("PATH"))
			claims := servertest.NewRedis(t).URL()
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
			url, _ := startServer(t, dir, bin, "-migrate")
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
