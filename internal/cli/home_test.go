package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// Each command sends -home to the server. The test detects this because a server without regions rejects any home
// region.
func TestHomeFlag(t *testing.T) {
	t.Parallel()
	dir, _ := newSimulatedProject(t)
	c := newCLI(t, nil)
	s := c.serve(filepath.Join(dir, configName))
	testkit.WriteFiles(t, dir, map[string]string{"list.txt": "ann@example.com\n"})
	for _, args := range [][]string{
		{"forget", "-recipient", "u_1", "-yes"}, {"cancel", "ntf_x"}, {"cancel", "-key", "k"}, {"cancel", "-recipient", "u_1", "-yes"},
		{"suppress", "-recipient", "u_1"}, {"suppress", "-file", filepath.Join(dir, "list.txt")},
	} {
		_, stderr, code := c.run(append(args, "-server", s.url, "-home", "eu")...)
		if code == 0 || !strings.Contains(stderr, "this server has no region") {
			t.Errorf("%v: got exit code %d, %q; want the home to be rejected", args, code, stderr)
		}
	}
}
