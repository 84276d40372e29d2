//go:build !linux

package servertest

import (
	"io"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"syscall"

	"github.com/notifier/notifier/internal/tools/child"
)

// childAttributes makes a child die with this process, even after SIGKILL.
func childAttributes(user *syscall.Credential) *syscall.SysProcAttr {
	attributes := child.DieWithParent()
	attributes.Credential = user
	return attributes
}

func startChild(cmd *exec.Cmd) error { return cmd.Start() }

// listChildren returns the children of a process.
func listChildren(parent int) []int {
	out, _ := exec.Command("pgrep", "-P", strconv.Itoa(parent)).Output() // it fails if there are none
	var all []int
	for field := range strings.FieldsSeq(string(out)) {
		if pid, err := strconv.Atoi(field); err == nil {
			all = append(all, pid)
		}
	}
	return all
}

// lockPort reserves a port until the result is closed or the process exits. The lock is the UDP port of the same number.
func lockPort(port int) (io.Closer, error) { return net.ListenPacket("udp4", loopbackAddr(port)) }
