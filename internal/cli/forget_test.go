package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
)

func TestPrintTimeline_ErasedRecipient(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	printTimeline(&out, &notifier.Notification{Key: "k"})
	if want := "to (erased)  key k"; !strings.Contains(out.String(), want) {
		t.Errorf("got %q, want it to contain %q", out.String(), want)
	}
}

func TestForget_NamesReplacedLedgers(t *testing.T) {
	t.Parallel()
	const kept = "before-restore-20270101T000000.000000Z"
	dir, _ := newSimulatedProject(t)
	if err := os.CopyFS(dir, fstest.MapFS{kept + "/notifier.db": {}}); err != nil {
		t.Fatal(err)
	}
	s := newCLI(t, nil).serve(filepath.Join(dir, "notifier.yaml"))
	stdout, stderr, code := newCLI(t, map[string]string{"NOTIFIER_SERVER": s.url}).run("forget", "-recipient", "u_42", "-yes", "-json")
	if code != 0 || !strings.Contains(stdout, kept) || !strings.Contains(stderr, kept) {
		t.Errorf("got %d, %q, %q; want 0, and %s in the result and a warning", code, stdout, stderr, kept)
	}
}

func TestForget_WarnsIfNothingMatches(t *testing.T) {
	t.Parallel()
	shop := serveWithKeys(t)("shop")
	shop.mustRun(sendArgs("", nil)...)
	for _, c := range []struct{ args, stdout, stderr string }{
		{"ann@example.com", "0 notifications erased", nothingToEraseWarning},
		{"ann@example.com -yes", "0 notifications erased", nothingToEraseWarning},
		{"ann@example.com -dry-run", "dry run: 0 notifications erased", nothingToEraseWarning},
		{"ann@example.com -json", `"erased"`, nothingToEraseWarning},
		{"u_42 -dry-run", "dry run: 1 notification erased", ""},
		{"u_42 -yes", "1 notification erased", ""},
		{"u_42 -yes", "0 notifications erased", nothingToEraseWarning},
	} {
		stdout, stderr, code := shop.run(strings.Fields("forget -recipient " + c.args)...)
		if code != 0 || !strings.Contains(stdout, c.stdout) || stderr != c.stderr {
			t.Errorf("%s: got %d, %q, %q; want 0, %q, %q", c.args, code, stdout, stderr, c.stdout, c.stderr)
		}
	}
}
