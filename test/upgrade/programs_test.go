//go:build compat

package upgrade

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"testing"

	"golang.org/x/tools/txtar"
)

// addPrograms records the files of programs.txtar that still work.
func (s surface) addPrograms(t *testing.T) {
	t.Helper()
	archive, err := txtar.ParseFile(lastFile("programs.txtar"))
	must(t, err)
	for _, program := range archive.Files {
		if out, err := checkProgram(t, program); err != nil {
			t.Logf("program %s: %v\n%s", program.Name, err, out)
			continue
		}
		s.add("program %s", program.Name)
	}
}

// checkProgram compiles a Go file against the current module, and runs the file's examples that state their output.
func checkProgram(t *testing.T, program txtar.File) ([]byte, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), path.Base(program.Name))
	must(t, os.WriteFile(file, program.Data, 0o600))
	return exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-count=1", file).CombinedOutput()
}

func TestCheckProgram(t *testing.T) {
	t.Parallel()
	const imports = `package p; import "github.com/notifier/notifier/client"; `
	for _, c := range []struct {
		name, file, source string
		works              bool
	}{
		{"existing name", "p.go", imports + "var _ client.Message", true},
		{"missing name", "p.go", imports + "var _ client.Missing", false},
		{"wrong output", "p_test.go", "package p\nfunc Example() {\n// Output: sent\n}", false},
	} {
		out, err := checkProgram(t, txtar.File{Name: c.file, Data: []byte(c.source)})
		if works := err == nil; works != c.works {
			t.Errorf("%s: got %v, want works = %t\n%s", c.name, err, c.works, out)
		}
	}
}
