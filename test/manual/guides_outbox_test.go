//go:build interop

package manual

import (
	"os/exec"
	"testing"
)

// TestGuides_WithOutbox adds the steps of the password reset example, which need Python with psycopg.
func TestGuides_WithOutbox(t *testing.T) {
	t.Parallel()
	python := "python3"
	if exec.Command(python, "-c", "import psycopg").Run() != nil {
		python = "/usr/bin/python3" // Debian installs modules only for its own interpreter
	}
	forEachShell(t, func(t *testing.T, shell []string) {
		p := newGuideProject(t, shell)
		p.paste("alias python3='" + python + " -B'")
		followGuides(p, true)
	})
}
