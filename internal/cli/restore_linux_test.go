package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

func TestRestore_RejectedStandardInput(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{configName: "ledger: sqlite:notifier.db\n", "notifier.db": ""})
	for file, want := range map[string]string{
		"/dev/ptmx":                       "is a terminal",
		os.DevNull:                        "the copy is empty",
		filepath.Join(dir, "notifier.db"): "is the ledger itself",
	} {
		// Reading the terminal would block, so open it only for writing.
		mode := os.O_RDONLY
		if file == "/dev/ptmx" {
			mode = os.O_WRONLY
		}
		stdin, err := os.OpenFile(file, mode, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer stdin.Close()
		var out strings.Builder
		p := newCLI(t, nil).newProcess(&out, &out)
		p.stdin = stdin
		code := execute(t.Context(), p, []string{"restore", "-config", filepath.Join(dir, configName), "-"})
		if code == 0 || !strings.Contains(out.String(), want) {
			t.Errorf("%s: got %d and %q, want %q", file, code, &out, want)
		}
	}
}
