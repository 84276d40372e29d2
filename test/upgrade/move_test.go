//go:build compat

package upgrade

import (
	"path/filepath"
	"testing"

	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Once moved to Postgres, each release's SQLite ledger passes the checks that it passes as a file.
func TestMovedLedger(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		if r.checkLedger == nil {
			continue
		}
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			dir, database, claims := r.copySQLite(t), servertest.SharedPostgres(t).Database(t), servertest.SharedRedis(t).URL()
			config := filepath.Join(dir, "notifier.yaml")
			disableRetention(t, config)
			recorded := r.readRecording(t, "sqlite")
			recorded.renew(t, "sqlite:"+filepath.Join(dir, "ledger.db"))
			move := notifierCommand(t, ledgerEnv(newProvider(t, dir), database, claims), "migrate", "-config", config, "-from", "sqlite:"+filepath.Join(dir, "ledger.db"))
			if out, err := move.CombinedOutput(); err != nil {
				t.Fatalf("move: %v\n%s", err, out)
			}
			l, err := postgres.Open(t.Context(), database)
			must(t, err)
			defer l.Close()
			checkInvariants := func(except string) {
				for _, wrong := range l.Check(t.Context()) {
					if wrong != except {
						t.Error(wrong)
					}
				}
			}
			checkInvariants(r.violation)
			r.checkLedger(openLedger(t, r, dir, "sqlite", database, claims))
			checkInvariants("")
		})
	}
}
