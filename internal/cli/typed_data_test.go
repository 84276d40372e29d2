package cli

import (
	"context"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// newTypedDataTest starts a server whose type bill has typed variables.
func newTypedDataTest(t *testing.T) *fanoutTest {
	dir, sim := newSimulatedProject(t)
	testkit.WriteFiles(t, dir, map[string]string{
		"policies/bill.yaml":        "order: claim_first\nchannels: [email]\ndata: {total: {required: true, type: number}, status: {required: true, one_of: [due, paid]}}\n",
		"templates/bill/email.yaml": `{text: Hi, subject: '{{.total}} {{.status}}'}`,
	})
	c := newCLI(t, nil)
	c.env = map[string]string{"NOTIFIER_SERVER": c.serve(filepath.Join(dir, configName)).url}
	return &fanoutTest{c, sim}
}

func TestSend_TypedData(t *testing.T) {
	t.Parallel()
	f := newTypedDataTest(t)
	send := []string{"send", "-type", "bill", "-recipient", "ann", "-key", "k", "-to", "email=ann@example.com", "-data", "status=due", "-data"}
	if _, stderr, code := f.run(append(send, "total=5")...); code != 1 || !strings.Contains(stderr, "requires a number, not a string") {
		t.Errorf("got exit code %d and %q, want 1 and the required type", code, stderr)
	}
	f.mustRun(append(send, "total:=5")...)
	f.wantEmails("ann@example.com: 5 due")
}

func TestFanout_TypedCells(t *testing.T) {
	t.Parallel()
	f := newTypedDataTest(t)
	const file = "recipient;email;total;status\n1;a@example.com;1.234,50;due\n2;b@example.com;five;due\n3;c@example.com;5;open\n"
	f.upload(file, "", 1, "f.csv:3:", "requires a number", "f.csv:4:", "requires one of: due, paid", "1 added, 0 already added, 2 rejected")
	f.wantEmails("a@example.com: 1.234,50 due")
}

func TestRelay_TypedData(t *testing.T) {
	t.Parallel()
	source := servertest.NewPostgres(t).URL()
	f := newTypedDataTest(t)
	db, err := pgx.Connect(t.Context(), source)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close(t.Context())
	if _, err := db.Exec(t.Context(), f.mustRun("relay", "-schema")); err != nil {
		t.Fatal(err)
	}
	for key, total := range map[string]string{"text": `"7"`, "number": "5"} {
		message := `{"type": "bill", "key": "` + key + `", "recipient": "ann", "to": {"email": "ann@example.com"}, "data": {"status": "due", "total": ` + total + `}}`
		if _, err := db.Exec(t.Context(), `INSERT INTO notifier_outbox (message) VALUES ($1)`, message); err != nil {
			t.Fatal(err)
		}
	}

	var relay sync.WaitGroup
	defer relay.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	relay.Go(func() { execute(ctx, f.newProcess(io.Discard, io.Discard), []string{"relay", "-source", source}) })
	testkit.Eventually(t, "one record is accepted and the other is a dead letter", func() bool {
		var states string
		err := db.QueryRow(ctx, `SELECT string_agg(state, ' ' ORDER BY state) FROM notifier_outbox`).Scan(&states)
		return err == nil && states == "accepted dead"
	})
	f.wantEmails("ann@example.com: 5 due")
}
