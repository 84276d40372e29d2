package manual

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// runIntents runs examples/reconcile/intents.sh on the given keys.
func runIntents(t *testing.T, url string, keys ...string) (output string, code int) {
	t.Helper()
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{"keys.txt": strings.Join(keys, "\n")})
	cmd := exec.CommandContext(t.Context(), e2e.RepoPath("examples", "reconcile", "intents.sh"), filepath.Join(dir, "keys.txt"))
	cmd.Env = []string{"PATH=" + filepath.Dir(testkit.Binary(t)) + ":" + os.Getenv("PATH"), "TMPDIR=" + dir, "NOTIFIER_SERVER=" + url}
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

func TestIntents_LostAndRepeated(t *testing.T) {
	t.Parallel()
	const common = "order: claim_first\ndata: {text: {required: true}}\nchannels: [{channel: email, template: note}]\n"
	sim := e2e.StartProviders(t)
	sim.SetFaults([]simulate.Fault{{Address: e2e.AddressOf(sim, "email", 1), Kind: simulate.FaultDropReply, Times: 1}})
	s := e2e.NewServer(t, testkit.Binary(t), e2e.WriteInstallation(t, sim, 0, map[string]string{
		"note":  common + "resend: any_address\n",
		"brief": common + "expires_after: 1s\ndedupe_window: 1s\ntombstone: 1s\n",
	}))
	s.Start()
	send := func(typ, key string, recipient int) string {
		m := e2e.MessageTo(sim, typ, "email", recipient)
		m.Key = key
		m.Recipient = `Zoë, "u"`
		return s.MustSend(m, false)
	}
	first := send("brief", "twice", 0)

	finished := s.AwaitFinished([]string{send("note", "redriven", 1), send("note", "resent", 2)})
	s.WantCommand(t, 0, "", "resolve", finished[0].Deliveries[0].ID.String(), "-not-sent", "-force", "-redrive", "-why", "test")
	s.WantCommand(t, 0, "", "resend", finished[1].Deliveries[0].ID.String(), "-key", "resent", "-why", "test")
	// The export quotes or escapes most of these keys.
	unusual := []string{`a,"b" c`, `o'k`, `=1+1`, `-1`, `@a;+b; "=c;d`, `\.`, `007`}
	for _, key := range unusual {
		send("note", key, 3)
	}
	fine := append(unusual, "redriven", "resent")
	if out, code := runIntents(t, s.URL(), fine...); code != 0 || out != "" {
		t.Errorf("got exit code %d and %q, want 0 and no output", code, out)
	}

	var second string
	testkit.Eventually(t, "the idempotency key expires", func() bool {
		second = send("brief", "twice", 0)
		return second != first
	})
	want := fmt.Sprintf("missing\tok\nrepeated\ttwice\t%s %s\n", first, second)
	if out, code := runIntents(t, s.URL(), append(fine, "ok", "twice")...); code != 3 || out != want {
		t.Errorf("got exit code %d and %q, want 3 and %q", code, out, want)
	}
}

// TestIntents_Page runs the manual's commands for an application that sent only one of its two orders.
func TestIntents_Page(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	scripts, err := filepath.Abs(e2e.RepoPath("examples", "reconcile"))
	e2e.RequireNoError(t, err)
	term := newHostTerminal(t)
	term.env = append(term.env, "DATABASE_URL="+servertest.SharedPostgres(t).Database(t), "SCRIPTS="+scripts)
	term.runCommands(t, markedCommands(t, e2e.RepoPath("docs", "guides/quick-start.md"), "quick-start"))
	term.runCommands(t, []string{
		`psql "$DATABASE_URL" -c "CREATE TABLE orders AS SELECT id, now() - interval '1 day' AS shipped_at FROM generate_series(42, 43) id"`,
	})
	const mark = "none: TestIntents_Page runs it with the script on the PATH"
	example := markedExamples(t, e2e.RepoPath("docs", "operations/reconcile.md"), mark)[0]
	command := `PATH="$SCRIPTS:$PATH"; ` + strings.Join(example.commands, "\n") + " >findings; test $? = 3"
	if got := term.runCommands(t, []string{command, "cat findings"})["findings"]; got != example.output+"\n" {
		t.Errorf("got %q, want %q", got, example.output)
	}
}
