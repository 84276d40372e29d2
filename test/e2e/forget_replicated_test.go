package e2e

import (
	"database/sql"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

// Litestream adds a table, and always has a read transaction open. TestBackupPage_Litestream runs the real program.
func TestForget_BesideAContinuousBackup(t *testing.T) {
	t.Parallel()
	sim := startProviders(t)
	s := newServer(t, testkit.Binary(t), writeInstallation(t, sim, 0, map[string]string{"once": quickPolicy(notifier.OrderClaimFirst, 0)}))
	s.start()
	m := messageTo(sim, "once", "webhook", 0)
	s.awaitFinished([]string{s.mustSend(m, false)})
	db, err := sql.Open("sqlite", s.ledgerPath()+"?_pragma=busy_timeout(60000)")
	requireNoError(t, err)
	defer db.Close()
	_, err = db.Exec(`CREATE TABLE _litestream_seq (id INTEGER PRIMARY KEY, seq INTEGER)`)
	requireNoError(t, err)
	reader, err := db.BeginTx(t.Context(), nil)
	requireNoError(t, err)
	requireNoError(t, reader.QueryRow(`SELECT count(*) FROM _litestream_seq`).Scan(new(int)))

	if got := cliFor(t, s).mustRun("forget", "-yes", "-recipient", m.Recipient); !strings.Contains(got, "1 notification erased") {
		t.Errorf("got %q, want one notification erased", got)
	}
	testkit.Eventually(t, "the log warns about the copies", func() bool { return strings.Contains(s.readLog(), "erased data remains") })
	requireNoError(t, reader.Rollback())
}
