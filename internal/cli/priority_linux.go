package cli

import (
	"runtime"
	"syscall"
)

// lowPriority is the nice value that gets about a tenth of a contended CPU.
const lowPriority = 10

// withLowPriority calls do on a thread that yields the CPU to other processes, such as a server on the same machine.
func withLowPriority(do func() error) error {
	result := make(chan error)
	go func() {
		// On Linux, a nice value belongs to one thread. This one is never unlocked, so it ends with the goroutine.
		runtime.LockOSThread()
		if nice, err := threadNice(); err == nil && nice < lowPriority {
			_ = syscall.Setpriority(syscall.PRIO_PROCESS, 0, lowPriority) // do also works at the normal priority
		}
		result <- do()
	}()
	return <-result
}

// threadNice returns the calling thread's nice value.
func threadNice() (int, error) {
	const offset = 20 // the system call returns 20 minus the nice value
	priority, err := syscall.Getpriority(syscall.PRIO_PROCESS, 0)
	return offset - priority, err
}
