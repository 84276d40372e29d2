package manual

import (
	"bufio"
	"bytes"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// The escape sequences of bracketed paste mode. A shell enables the mode at each prompt.
const (
	pasteModeOn = "\x1b[?2004h"
	pasteStart  = "\x1b[200~"
	pasteEnd    = "\x1b[201~"
)

// interactiveShell is a reader's shell in a pseudo-terminal, with line editing and job control.
type interactiveShell struct {
	t      *testing.T
	window *os.File
	screen *bufio.Reader
}

// forEachShell runs a parallel subtest with the command line of each shell that the manual supports.
func forEachShell(t *testing.T, test func(t *testing.T, shell []string)) {
	t.Run("bash", func(t *testing.T) {
		t.Parallel()
		test(t, []string{"bash", "--norc"})
	})
	t.Run("zsh", func(t *testing.T) {
		t.Parallel()
		// By default, zsh lowers the priority of background jobs, which other tests would then starve.
		test(t, []string{servertest.Program(t, "zsh"), "-f", "--no-bg-nice"})
	})
}

// openShell starts a shell in a host terminal. The shell and its jobs end with the test.
func (term *terminal) openShell(command []string) *interactiveShell {
	t := term.t
	t.Helper()
	window, device := e2e.OpenPseudoTerminal(t)
	if window == nil {
		t.Skip("the tests have no pseudo-terminal on this platform")
	}
	defer device.Close()
	t.Cleanup(func() { _ = window.Close() })

	// Before version 5.1, bash does not enable the mode by default.
	testkit.WriteFiles(t, term.dir, map[string]string{".inputrc": "set enable-bracketed-paste on\n"})
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir = term.dir
	cmd.Env = slices.Concat(term.env, []string{"TERM=vt100", "INPUTRC=.inputrc", "PGHOST=" + term.dir})
	cmd.Stdin = device
	cmd.Stdout = device
	cmd.Stderr = device
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	e2e.RequireNoError(t, cmd.Start())
	t.Cleanup(func() {
		testkit.Eventually(t, "the shell and its jobs have ended", func() bool { return killSession(t, cmd.Process.Pid) == 0 })
		_ = cmd.Wait() // reports the kill
	})

	s := &interactiveShell{t: t, window: window, screen: bufio.NewReader(window)}
	s.readToPrompt()
	s.paste(`stty rows 50 cols 200; trap 'echo "exit status: $?"' ERR`)
	return s
}

// killSession kills the processes of a session, in which each job has its own process group, and returns their number.
func killSession(t *testing.T, session int) (killed int) {
	processes, err := procfs.AllProcs()
	e2e.RequireNoError(t, err)
	for _, process := range processes {
		if stat, err := process.Stat(); err == nil && stat.Session == session && stat.State != "Z" {
			_ = syscall.Kill(process.PID, syscall.SIGKILL) // it may have just ended
			killed++
		}
	}
	return killed
}

var reportedStatus = regexp.MustCompile(`exit status: \d+`)

// paste pastes commands, presses Enter, and waits for the prompt. Every command must succeed.
func (s *interactiveShell) paste(commands string) {
	s.t.Helper()
	// The last line reports a failure within a chain of &&, which the ERR trap ignores.
	_, err := s.window.WriteString(pasteStart + commands + "\n" + `echo "exit status: $?"` + pasteEnd + "\r")
	e2e.RequireNoError(s.t, err)
	text := s.readToPrompt()
	if reportedStatus.FindString(text) != "exit status: 0" {
		s.t.Fatalf("a command failed in\n%s\nThe terminal shows:\n%s", commands, text)
	}
}

var terminalControl = regexp.MustCompile(`\x1b\[[\d;?]*[A-Za-z]|[\r\x00\x08\x0f]`)

// readToPrompt returns the text up to the next prompt, without control sequences.
func (s *interactiveShell) readToPrompt() string {
	s.t.Helper()
	e2e.RequireNoError(s.t, s.window.SetDeadline(time.Now().Add(testkit.Timeout)))
	var text []byte
	for !bytes.HasSuffix(text, []byte(pasteModeOn)) {
		next, err := s.screen.ReadByte()
		if err != nil {
			s.t.Fatalf("wait for the prompt: %v\n%s", err, terminalControl.ReplaceAll(text, nil))
		}
		text = append(text, next)
	}
	return string(terminalControl.ReplaceAll(text, nil))
}
