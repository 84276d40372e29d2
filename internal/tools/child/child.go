// Package child runs the current executable as a child process, so that the demo, the lab and the
// benchmark can start and kill servers and simulators.
package child

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// Process is a running child process. It dies with its parent, even if the parent is killed.
type Process struct {
	// Name identifies the process, such as "serve".
	Name string
	Pid  int
	// URL is the process's base URL. The caller sets it after reading it from the output with Printed.
	URL string

	// lines holds the output up to and including the ready line.
	lines  []string
	log    string
	cmd    *exec.Cmd
	exited chan struct{}
}

// Listening is the prefix of the line in which a server prints its URL.
const Listening = "listening on "

const (
	// startTimeout is generous because the machine may be busy.
	startTimeout = 90 * time.Second
	// stopTimeout is how long a graceful shutdown may take.
	stopTimeout = 5 * time.Second
)

// Start runs the executable with args in dir, and waits for it to print a line that starts with
// ready. Its stderr goes to a file in dir that is named after args[0].
func Start(ctx context.Context, dir, ready string, args ...string) (*Process, error) {
	return Command{Name: args[0], Dir: dir, Ready: ready, Args: args}.Start(ctx)
}

// Command describes a child process in more detail than Start allows.
type Command struct {
	// Name identifies the process in errors and names its log file in Dir.
	Name, Dir string
	// Ready is the prefix of the line that the process prints when it is ready.
	Ready string
	Args  []string
	// Env lists additional environment variables, such as GOGC=400.
	Env []string
}

// Start runs the command and returns when it is ready.
func (w Command) Start(ctx context.Context) (*Process, error) {
	binary, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("locate executable: %w", err)
	}
	c := &Process{Name: w.Name, log: filepath.Join(w.Dir, w.Name+".log"), exited: make(chan struct{})}
	stderr, err := os.OpenFile(c.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("create log file: %w", err)
	}
	defer stderr.Close()
	c.cmd = exec.Command(binary, w.Args...)
	c.cmd.Dir, c.cmd.Stderr, c.cmd.SysProcAttr = w.Dir, stderr, DieWithParent()
	c.cmd.Env = append(os.Environ(), w.Env...)
	stdout, err := c.cmd.StdoutPipe()
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", c.Name, err)
	}
	started, printed := make(chan error, 1), make(chan string, 64)
	go c.run(stdout, started, printed)
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start %s: %w", c.Name, err)
	}
	c.Pid = c.cmd.Process.Pid
	if err := c.awaitReady(ctx, w.Ready, printed); err != nil {
		c.Kill()
		return nil, err
	}
	return c, nil
}

// run starts the process, forwards its output lines and waits for it to exit.
func (c *Process) run(stdout io.Reader, started chan<- error, printed chan<- string) {
	// Pdeathsig fires when the parent thread exits, so keep this thread for the child's lifetime.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := c.cmd.Start()
	started <- err
	if err != nil {
		return
	}
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		select {
		case printed <- lines.Text():
		default: // output after the ready line is discarded
		}
	}
	_ = c.cmd.Wait() // ProcessState has the result
	close(c.exited)
}

func (c *Process) awaitReady(ctx context.Context, ready string, printed <-chan string) error {
	timeout := time.NewTimer(startTimeout)
	defer timeout.Stop()
	for {
		select {
		case line := <-printed:
			c.lines = append(c.lines, line)
			if strings.HasPrefix(line, ready) {
				return nil
			}
		case <-c.exited:
			return c.Failed()
		case <-ctx.Done():
			return ctx.Err()
		case <-timeout.C:
			return fmt.Errorf("%s was not ready after %s", c.Name, startTimeout)
		}
	}
}

// Exited returns a channel that is closed when the process exits.
func (c *Process) Exited() <-chan struct{} { return c.exited }

// Printed returns the rest of the first output line that starts with prefix.
func (c *Process) Printed(prefix string) string {
	for _, line := range c.lines {
		if rest, ok := strings.CutPrefix(line, prefix); ok {
			return strings.TrimSpace(rest)
		}
	}
	return ""
}

// Failed returns an error for an unexpected exit, with the last line of the process's log.
func (c *Process) Failed() error {
	text, err := os.ReadFile(c.log)
	if err != nil {
		return errors.Join(fmt.Errorf("%s exited: %v", c.Name, c.cmd.ProcessState), err)
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return fmt.Errorf("%s exited (%v): %s", c.Name, c.cmd.ProcessState, lines[len(lines)-1])
}

// Kill sends SIGKILL and waits for the process to exit.
func (c *Process) Kill() {
	_ = c.cmd.Process.Kill() // it may have exited already
	<-c.exited
}

// Stop sends SIGTERM and waits for the process to exit. It kills the process after stopTimeout.
func (c *Process) Stop() {
	_ = c.cmd.Process.Signal(syscall.SIGTERM) // it may have exited already
	timeout := time.NewTimer(stopTimeout)
	defer timeout.Stop()
	select {
	case <-c.exited:
	case <-timeout.C:
		c.Kill()
	}
}
