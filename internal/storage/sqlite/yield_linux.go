package sqlite

import "syscall"

// yieldThread lets the kernel run the threads that are waiting for this CPU.
func yieldThread() {
	_, _, _ = syscall.Syscall(syscall.SYS_SCHED_YIELD, 0, 0, 0) // it cannot fail
}
