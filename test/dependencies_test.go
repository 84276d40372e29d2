package test

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// modernc.org/sqlite is C that was translated against one version of modernc.org/libc, and supports no other. See
// "Fragile modernc.org/libc dependency" in its documentation. "go get -u" would upgrade libc alone.
func TestSQLitePinsLibc(t *testing.T) {
	if testing.Short() {
		t.Skip("runs go")
	}
	query := func(format, module string) string {
		out, err := exec.Command("go", "list", "-m", "-f", format, module).Output()
		if err != nil {
			t.Fatalf("go list -m %s: %v", module, err)
		}
		return strings.TrimSpace(string(out))
	}
	selected := query("{{.Path}} {{.Version}}", "modernc.org/libc")
	goMod, err := os.ReadFile(query("{{.GoMod}}", "modernc.org/sqlite"))
	if err != nil {
		t.Fatal(err)
	}
	if required := string(goMod); !strings.Contains(required, selected+"\n") {
		t.Errorf("go.mod selects %s, but modernc.org/sqlite requires another version:\n%s", selected, required)
	}
}
