//go:build !linux && !windows

package child

import (
	"io"
	"os/exec"
	"sync"
	"syscall"
)

// DieWithParent makes a process die when its parent exits. This system lacks Pdeathsig, so the process joins the group
// of a watchdog. If the watchdog cannot start, the process stays in its parent's group, where Ctrl-C still reaches it.
func DieWithParent() *syscall.SysProcAttr {
	w, err := startWatchdog()
	if err != nil {
		return &syscall.SysProcAttr{}
	}
	return &syscall.SysProcAttr{Setpgid: true, Pgid: w.group}
}

// watchdog is a shell that kills its process group when its input ends.
type watchdog struct {
	group int
	input io.Closer // stays open until this process exits
}

var startWatchdog = sync.OnceValues(func() (watchdog, error) {
	// An orphaned group with a stopped member receives SIGHUP, which must not end the watchdog first.
	cmd := exec.Command("/bin/sh", "-c", `trap '' HUP; read -r line; kill -s KILL -- "-$$"`)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	input, err := cmd.StdinPipe()
	if err != nil {
		return watchdog{}, err
	}
	if err := cmd.Start(); err != nil {
		return watchdog{}, err
	}
	return watchdog{group: cmd.Process.Pid, input: input}, nil
})
