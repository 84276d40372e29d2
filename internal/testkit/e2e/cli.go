package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/reconcile"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const (
	ConfigName = config.FileName
	AnyPort    = "127.0.0.1:0"
)

// CLI runs commands of the built binary with only env and testkit.AllowKeyless in their environment.
type CLI struct {
	t   *testing.T
	env map[string]string
}

func NewCLI(t *testing.T, env map[string]string) *CLI { return &CLI{t, env} }

func (c *CLI) Run(args ...string) (stdout, stderr string, code int) {
	c.t.Helper()
	bin := testkit.Binary(c.t)
	ctx, cancel := context.WithTimeout(c.t.Context(), testkit.Timeout)
	defer cancel()
	var out, errs bytes.Buffer
	cmd := exec.CommandContext(ctx, bin, args...)
	cmd.Stdout, cmd.Stderr, cmd.Env = &out, &errs, []string{testkit.AllowKeyless}
	for name, value := range c.env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	if err := servertest.Start(cmd); err != nil {
		c.t.Fatal(err)
	}
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() < 0 {
		c.t.Fatalf("notifier %s: %v\n%s", strings.Join(args, " "), err, &errs)
	}
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}

func (c *CLI) MustRun(args ...string) (stdout string) {
	c.t.Helper()
	stdout, stderr, code := c.Run(args...)
	if code != 0 {
		c.t.Fatalf("notifier %s: got exit code %d, %s", strings.Join(args, " "), code, stderr)
	}
	return stdout
}

func CLIFor(t *testing.T, s *Server) *CLI {
	return NewCLI(t, map[string]string{"NOTIFIER_SERVER": s.URL()})
}

// Command runs a client command against the server.
func (s *Server) Command(t *testing.T, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	return NewCLI(t, map[string]string{"NOTIFIER_SERVER": s.URL()}).Run(args...)
}

// WantCommand checks a command's exit code and a part of its output, and returns its standard output.
func (s *Server) WantCommand(t *testing.T, wantCode int, want string, args ...string) string {
	t.Helper()
	stdout, stderr, code := s.Command(t, args...)
	if code != wantCode || !strings.Contains(stdout+stderr, want) {
		t.Fatalf("%v: got exit code %d and\n%s%swant %d and %q", args, code, stdout, stderr, wantCode, want)
	}
	return stdout
}

// RunReconcile runs "notifier reconcile -json" against a server.
func RunReconcile(t *testing.T, bin, url string, args ...string) (*reconcile.Report, *os.ProcessState) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), bin, append([]string{"reconcile", "-json", "-server", url}, args...)...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := servertest.Start(cmd); err != nil {
		t.Fatal(err)
	}
	var report reconcile.Report
	if err := cmd.Wait(); json.Unmarshal(stdout.Bytes(), &report) != nil {
		t.Fatalf("reconcile printed no report: %v\n%s", err, &stderr)
	}
	return &report, cmd.ProcessState
}
