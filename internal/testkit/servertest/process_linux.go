package servertest

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"syscall"
)

// childAttributes makes a child die with this process, even after SIGKILL. The child gets its own
// process group, so an interrupt from the terminal does not reach it.
func childAttributes(user *syscall.Credential) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL, Credential: user}
}

// starter runs functions on one thread that never exits, because Linux sends Pdeathsig when the
// thread that started the child exits.
var starter = sync.OnceValue(func() chan<- func() {
	work := make(chan func())
	go func() {
		runtime.LockOSThread()
		for f := range work {
			f()
		}
	}()
	return work
})

func startChild(cmd *exec.Cmd) error {
	started := make(chan error)
	starter() <- func() { started <- cmd.Start() }
	return <-started
}

// listChildren returns the running children of a process.
func listChildren(parent int) []int {
	names, _ := filepath.Glob("/proc/[0-9]*/stat")
	var all []int
	for _, name := range names {
		stat, err := os.ReadFile(name)
		if err != nil {
			continue // the process has exited
		}
		// The format is "pid (name) state parent …", and the name can contain any character.
		fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
		if len(fields) < 2 || string(fields[1]) != strconv.Itoa(parent) || string(fields[0]) == "Z" {
			continue
		}
		if pid, err := strconv.Atoi(filepath.Base(filepath.Dir(name))); err == nil {
			all = append(all, pid)
		}
	}
	return all
}

// lockPort reserves a port until the result is closed or the process exits. The lock is an abstract
// Unix socket, which leaves no file behind.
func lockPort(port int) (io.Closer, error) {
	return net.Listen("unix", fmt.Sprintf("@notifier-servertest-port-%d", port))
}
