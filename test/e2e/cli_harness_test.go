package e2e

import (
	"bytes"
	"context"
	"os/exec"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const (
	configName = config.FileName
	anyPort    = "127.0.0.1:0"
)

// cli runs commands of the built binary with only env and testkit.AllowKeyless in their environment.
type cli struct {
	t   *testing.T
	env map[string]string
}

func newCLI(t *testing.T, env map[string]string) *cli { return &cli{t, env} }

func (c *cli) run(args ...string) (stdout, stderr string, code int) {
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

func (c *cli) mustRun(args ...string) (stdout string) {
	c.t.Helper()
	stdout, stderr, code := c.run(args...)
	if code != 0 {
		c.t.Fatalf("notifier %s: got exit code %d, %s", strings.Join(args, " "), code, stderr)
	}
	return stdout
}
