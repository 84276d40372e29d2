package child

import "syscall"

// DieWithParent makes the kernel kill a process when its parent exits. The process gets its own
// group, so Ctrl-C reaches only the parent, which then stops it gracefully.
func DieWithParent() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
