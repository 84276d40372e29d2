package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// StartInBackground starts a command and stops it when the test ends.
func StartInBackground(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	StartAndCapture(t, cmd, servertest.Start)
}

// StartAndCapture is like StartInBackground, and returns a function that reads the output so far.
func StartAndCapture(t *testing.T, cmd *exec.Cmd, start func(*exec.Cmd) error) (printed func() string) {
	t.Helper()
	out, err := os.Create(filepath.Join(t.TempDir(), "printed"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	printed = func() string {
		text, err := os.ReadFile(out.Name())
		if err != nil {
			return err.Error()
		}
		return string(text)
	}
	cmd.Stdout, cmd.Stderr = out, out
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 20 * time.Second
	if err := start(cmd); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		if _ = cmd.Wait(); t.Failed() {
			t.Logf("%s printed:\n%s", cmd, printed())
		}
	})
	return printed
}

func RunToExit(bin, dir string, args ...string) (stdout, stderr string, code int) {
	var out, errs strings.Builder
	cmd := exec.Command(bin, append(args, "-config", filepath.Join(dir, ConfigName))...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	cmd.Env = append(cmd.Environ(), ListenVariable+"=127.0.0.1:0", testkit.AllowKeyless)
	_ = cmd.Run() // the exit code is in ProcessState
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}
