package features

import (
	"bytes"
	"database/sql"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Newsletters are accepted with SQLite, and moved to Postgres. Each ledger has one dictionary, which has no recipient's text
// and goes with the last content that needs it.
func TestNewsletter_Dictionary(t *testing.T) {
	t.Parallel()
	bin, sim := testkit.Binary(t), e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 0, nil)
	e2e.AddNewsletter(t, dir)
	database := servertest.SharedPostgres(t).Database(t)
	old, node := e2e.NewServer(t, bin, dir), e2e.NewServer(t, bin, e2e.NodeFolder(t, dir, database, servertest.SharedRedis(t).URL()))
	messages := make([]e2e.Message, 40) // more than one part of a group
	for i := range messages {
		messages[i] = e2e.MessageTo(sim, "news", "email", i)
		messages[i].Recipient = "reader"
		messages[i].Data["text"] = fmt.Sprint(forgotten, i)
		messages[i].SendAt = time.Now().Add(time.Hour)
	}
	old.Start()
	ids := old.MustSendBatch(messages[:len(messages)-1])
	export := func(s *e2e.Server) string {
		return e2e.CLIFor(t, s).MustRun("export", "-since", "1h")
	}
	before := export(old)
	old.Stop()

	file, err := sql.Open("sqlite", old.LedgerPath())
	e2e.RequireNoError(t, err)
	var dictionaries, largest int
	var dictionary []byte
	e2e.RequireNoError(t, file.QueryRow(`SELECT count(*), content, (SELECT max(length(content)) FROM delivery) FROM dictionary`).Scan(&dictionaries, &dictionary, &largest))
	e2e.RequireNoError(t, file.Close())
	if text := testkit.WithDecompressed(dictionary); dictionaries != 1 || !bytes.Contains(text, []byte("u=Sample")) || bytes.Contains(text, []byte(forgotten)) {
		t.Errorf("got %d dictionaries, want one with the example and without a recipient's text", dictionaries)
	}
	if largest > 1000 {
		t.Errorf("a newsletter takes %d bytes, want at most 1000", largest)
	}

	e2e.NewCLI(t, map[string]string{e2e.ListenVariable: e2e.AnyPort}).
		MustRun("migrate", "-from", "sqlite:"+old.LedgerPath(), "-config", filepath.Join(node.Dir, e2e.ConfigName))
	node.Start()
	if after := export(node); after != before || !bytes.Contains([]byte(after), []byte("u="+forgotten+"38")) {
		t.Errorf("the export has %d bytes before the move and %d after it, want the same content", len(before), len(after))
	}
	ids = append(ids, node.MustSend(messages[len(messages)-1], false))
	e2e.ExecSQL(t, database, `UPDATE later SET due = now()`)
	for _, n := range node.AwaitFinished(ids) {
		if n.State != notifier.StateSent {
			t.Errorf("%s is %s, want sent", n.Key, n.State)
		}
	}
	conn, err := pgx.Connect(t.Context(), database)
	e2e.RequireNoError(t, err)
	defer conn.Close(t.Context())
	var same bool
	e2e.RequireNoError(t, conn.QueryRow(t.Context(), `SELECT bool_and(content = $1) FROM dictionary`, dictionary).Scan(&same))
	if !same {
		t.Error("Postgres has another dictionary")
	}

	e2e.CLIFor(t, node).MustRun("forget", "-recipient", "reader", "-yes")
	node.Stop()
	node.Start() // the deletion runs at startup, and then hourly
	testkit.Eventually(t, "the dictionary is deleted", func() bool { return e2e.QueryNumber(t, database, `SELECT count(*) FROM dictionary`) == 0 })
}
