package servertest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/notifier/notifier/internal/testkit/procstate"
)

// serverTimeout limits how long a server may take to start or stop. It allows for a machine that is
// busy with other tests.
const serverTimeout = 60 * time.Second

// process is a restartable server process. Its output goes to a file, because go test waits for
// every process that inherits the test's output.
type process struct {
	name   string
	binary string
	dir    string // the working directory, which also holds the output
	user   *syscall.Credential
	ready  func(ctx context.Context, pid int) error

	mu   sync.Mutex
	args []string
	cmd  *exec.Cmd
	done chan struct{} // closed when cmd has ended and has been reaped
}

func (p *process) outputPath() string { return filepath.Join(p.dir, "output") }

// start starts the process and waits until it is ready.
func (p *process) start() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isRunning() {
		return fmt.Errorf("start %s: already running", p.name)
	}
	out, err := os.Create(p.outputPath())
	if err != nil {
		return fmt.Errorf("start %s: %w", p.name, err)
	}
	defer out.Close()
	cmd := exec.Command(p.binary, p.args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = p.dir, out, out
	cmd.Env = append(os.Environ(), "HOME="+p.dir, "LC_ALL=C")
	cmd.SysProcAttr = childAttributes(p.user)
	if err := startChild(cmd); err != nil {
		return fmt.Errorf("start %s: %w", p.name, err)
	}
	done := make(chan struct{})
	p.cmd, p.done = cmd, done
	go func() {
		_ = cmd.Wait()
		close(done)
	}()
	if err := p.awaitReady(); err != nil {
		_ = p.stopLocked(syscall.SIGKILL)
		return err
	}
	return nil
}

// Start starts a process that dies with the current one, even after SIGKILL. It runs in another
// process group, so an interrupt from the terminal does not reach it.
func Start(cmd *exec.Cmd) error {
	cmd.SysProcAttr = childAttributes(nil)
	return startChild(cmd)
}

func (p *process) awaitReady() error {
	ctx, cancel := context.WithTimeout(context.Background(), serverTimeout)
	defer cancel()
	err := poll(ctx, 10*time.Millisecond, func(ctx context.Context) error {
		select {
		case <-p.done:
			return permanentError{errors.New("it ended at once")}
		default:
			return p.ready(ctx, p.cmd.Process.Pid)
		}
	})
	if err == nil {
		return nil
	}
	said := p.outputTail()
	if strings.Contains(strings.ToLower(said), errAddressInUse.Error()) {
		err = errAddressInUse
	}
	return fmt.Errorf("start %s: %w\n%s", p.name, err, said)
}

func (p *process) outputTail() string {
	text, _ := os.ReadFile(p.outputPath())
	const most = 2000
	return string(text[max(0, len(text)-most):])
}

func (p *process) isRunning() bool {
	if p.cmd == nil {
		return false
	}
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// stop sends a signal and waits until the process and its children have exited. It does nothing if
// the process is not running.
func (p *process) stop(signal syscall.Signal) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.stopLocked(signal)
}

func (p *process) stopLocked(signal syscall.Signal) error {
	if !p.isRunning() {
		return nil
	}
	pid := p.cmd.Process.Pid
	family := listChildren(pid)
	if signal == syscall.SIGKILL {
		// Freeze the parent, so that it cannot fork while its children are listed.
		_ = p.cmd.Process.Signal(syscall.SIGSTOP)
		family = listChildren(pid)
		for _, child := range family {
			_ = syscall.Kill(child, signal)
		}
	}
	if err := p.cmd.Process.Signal(signal); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("stop %s: %w", p.name, err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), serverTimeout)
	defer cancel()
	select {
	case <-p.done:
	case <-ctx.Done():
		return fmt.Errorf("stop %s: still running after %v", p.name, signal)
	}
	// The next start needs the shared memory and files that children may still hold.
	return poll(ctx, time.Millisecond, func(context.Context) error {
		for _, child := range family {
			if !procstate.HasExited(child) {
				return fmt.Errorf("stop %s: child %d is still running", p.name, child)
			}
		}
		return nil
	})
}

// pause freezes the process and its children. The parent is frozen first and resumed last, so it
// cannot fork or notice an unresponsive child.
func (p *process) pause() error {
	return p.signalAll("pause", func(parent int) error {
		if err := syscall.Kill(parent, syscall.SIGSTOP); err != nil {
			return err
		}
		for _, child := range listChildren(parent) {
			_ = syscall.Kill(child, syscall.SIGSTOP)
		}
		return nil
	})
}

func (p *process) resume() error {
	return p.signalAll("resume", func(parent int) error {
		for _, child := range listChildren(parent) {
			_ = syscall.Kill(child, syscall.SIGCONT)
		}
		return syscall.Kill(parent, syscall.SIGCONT)
	})
}

func (p *process) signalAll(verb string, send func(parent int) error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.isRunning() {
		return fmt.Errorf("%s %s: not running", verb, p.name)
	}
	if err := send(p.cmd.Process.Pid); err != nil {
		return fmt.Errorf("%s %s: %w", verb, p.name, err)
	}
	return nil
}

// pid returns the process ID, or 0 if the process is not running.
func (p *process) pid() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.isRunning() {
		return 0
	}
	return p.cmd.Process.Pid
}

// permanentError makes poll stop retrying.
type permanentError struct{ error }

// poll calls ask until it returns nil or a permanentError, or until ctx is done. It waits between calls for least or an
// eighth of the elapsed time, whichever is longer, because frequent polling slows a starting server. Postgres, for
// example, forks for every connection.
func poll(ctx context.Context, least time.Duration, ask func(context.Context) error) error {
	for start := time.Now(); ; {
		err := ask(ctx)
		var last permanentError
		if err == nil || errors.As(err, &last) {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		case <-time.After(max(least, time.Since(start)/8)):
		}
	}
}
