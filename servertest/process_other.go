//go:build !linux

package servertest

import (
	"io"
	"os"
	"os/exec"
	"syscall"
)

func childAttributes(user *syscall.Credential) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Credential: user}
}

func startChild(cmd *exec.Cmd) error { return cmd.Start() }

func listChildren(int) []int { return nil }

func hasExited(pid int) bool { return syscall.Kill(pid, 0) != nil }

// lockPort does not lock on this system. If two processes choose the same port, the second server
// fails to listen and is retried on another one.
func lockPort(int) (io.Closer, error) { return os.Open(os.DevNull) }
