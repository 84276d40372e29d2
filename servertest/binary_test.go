package servertest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The variable never falls back to the installed servers, because a test would then pass on the wrong version.
func TestServersVariable(t *testing.T) {
	dir := t.TempDir()
	t.Setenv(serversVariable, dir)
	for name, find := range map[string]func() (string, error){
		"redis-server": findRedis,
		"initdb":       func() (string, error) { return findPostgresProgram("initdb") },
	} {
		if got, err := find(); err == nil || !strings.Contains(err.Error(), serversVariable) {
			t.Errorf("%s is missing: got %q, %v; want an error that names the variable", name, got, err)
		}
		want := filepath.Join(dir, name)
		if err := os.WriteFile(want, nil, 0o700); err != nil {
			t.Fatal(err)
		}
		if got, err := find(); got != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}
