//go:build unix

package peers

import (
	"net"
	"syscall"
	"testing"
	"time"
)

// The test is not parallel because it changes the process's limit.
func TestForListener_FitsDescriptorLimit(t *testing.T) {
	var original syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &original); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 128, Max: original.Max}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Setrlimit(syscall.RLIMIT_NOFILE, &original) })

	for _, stage := range []Stage{Waiting, Busy} {
		ps, conns := ForListener(), make([]net.Conn, 200)
		for i := range conns {
			conns[i], _ = net.Pipe()
			ps.Add(conns[i]).SetStage(stage)
		}
		open, lastOpen := 0, false
		for _, c := range conns {
			if lastOpen = c.SetDeadline(time.Time{}) == nil; lastOpen {
				open++
			}
		}
		if open != 32 || lastOpen != (stage == Waiting) {
			t.Errorf("stage %d: %d connections are open (the newest: %t); want 32, with only idle ones evicted", stage, open, lastOpen)
		}
	}
}
