package features

import (
	"database/sql"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// Litestream adds a table, and always has a read transaction open. TestBackupPage_Litestream runs the real program.
func TestForget_BesideAContinuousBackup(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	s := e2e.NewServer(t, testkit.Binary(t), e2e.WriteInstallation(t, sim, 0, map[string]string{"once": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)}))
	s.Start()
	m := e2e.MessageTo(sim, "once", "webhook", 0)
	s.AwaitFinished([]string{s.MustSend(m, false)})
	db, err := sql.Open("sqlite", s.LedgerPath()+"?_pragma=busy_timeout(60000)")
	e2e.RequireNoError(t, err)
	defer db.Close()
	_, err = db.Exec(`CREATE TABLE _litestream_seq (id INTEGER PRIMARY KEY, seq INTEGER)`)
	e2e.RequireNoError(t, err)
	reader, err := db.BeginTx(t.Context(), nil)
	e2e.RequireNoError(t, err)
	e2e.RequireNoError(t, reader.QueryRow(`SELECT count(*) FROM _litestream_seq`).Scan(new(int)))

	if got := e2e.CLIFor(t, s).MustRun("forget", "-yes", "-recipient", m.Recipient); !strings.Contains(got, "1 notification erased") {
		t.Errorf("got %q, want one notification erased", got)
	}
	testkit.Eventually(t, "the log warns about the copies", func() bool { return strings.Contains(s.ReadLog(), "erased data remains") })
	e2e.RequireNoError(t, reader.Rollback())
}
