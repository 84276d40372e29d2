// Package procstate reports whether another process is stopped or has exited.
package procstate

// HasExited reports whether a process is gone or a zombie.
func HasExited(pid int) bool {
	state := readState(pid)
	return state == 0 || state == 'Z' || state == 'X'
}

// IsStopped reports whether a signal has stopped a process.
func IsStopped(pid int) bool { return readState(pid) == 'T' }
