package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

func (s *Server) HangUp() {
	s.T.Helper()
	if err := s.Cmd.Process.Signal(syscall.SIGHUP); err != nil {
		s.T.Fatal(err)
	}
}

// Reload sends SIGHUP, waits for the reload and returns the lines that it logged.
func (s *Server) Reload(t *testing.T) string {
	t.Helper()
	before := len(s.ReadLog())
	s.HangUp()
	testkit.Eventually(t, "the server has reloaded", func() bool {
		return strings.Contains(s.ReadLog()[before:], "configuration reloaded") || strings.Contains(s.ReadLog()[before:], "reload failed")
	})
	return s.ReadLog()[before:]
}

func (s *Server) ReplaceInFile(t *testing.T, name, old, changed string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(s.Dir, name))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(text), old) {
		t.Fatalf("%s has no %q", name, old)
	}
	testkit.WriteFiles(t, s.Dir, map[string]string{name: strings.Replace(string(text), old, changed, 1)})
}
