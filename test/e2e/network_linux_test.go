package e2e

import (
	"errors"
	"os/exec"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/notifier/notifier/internal/tools/child"
)

// ownNetwork returns a function that starts processes in a network of their own,
// where every port of loopback is free whatever else runs on the machine. It
// reports false where this user may not make one.
func ownNetwork(t *testing.T) (start func(*exec.Cmd) error, ok bool) {
	t.Helper()
	work, made := make(chan func()), make(chan error)
	go func() {
		// The network belongs to this thread and to what is started from it. The thread
		// is never unlocked, so that it ends with the goroutine.
		runtime.LockOSThread()
		err := unix.Unshare(unix.CLONE_NEWNET)
		if err == nil {
			err = raiseLoopback()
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

// raiseLoopback switches on the loopback interface, which a new network has off.
func raiseLoopback() error {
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
