package manual

import (
	"errors"
	"os/exec"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/notifier/notifier/internal/tools/child"
)

// newNetworkNamespace returns a function that starts processes in a new network namespace, where
// every loopback port is free. ok is false if the user lacks the permission.
func newNetworkNamespace(t *testing.T) (start func(*exec.Cmd) error, ok bool) {
	t.Helper()
	work, made := make(chan func()), make(chan error)
	go func() {
		// The namespace applies to this thread and its child processes. The thread is never unlocked, so it
		// exits with the goroutine.
		runtime.LockOSThread()
		err := unix.Unshare(unix.CLONE_NEWNET)
		if err == nil {
			err = enableLoopback()
		}
		made <- err
		if err != nil {
			return
		}
		for f := range work {
			f()
		}
	}()
	if err := <-made; errors.Is(err, unix.EPERM) {
		return nil, false
	} else if err != nil {
		t.Fatalf("make a network: %v", err)
	}
	t.Cleanup(func() { close(work) })
	return func(cmd *exec.Cmd) error {
		cmd.SysProcAttr = child.DieWithParent()
		started := make(chan error)
		work <- func() { started <- cmd.Start() }
		return <-started
	}, true
}

// enableLoopback brings up the loopback interface, which is down in a new namespace.
func enableLoopback() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	lo, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	lo.SetUint16(unix.IFF_UP)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, lo)
}
