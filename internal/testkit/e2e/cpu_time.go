package e2e

import (
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/procfs"
)

// CPUTimeOf returns the CPU time of the given processes and their children. It returns zero except on Linux.
func CPUTimeOf(t testing.TB, pids []int) (total time.Duration) {
	const tick = 10 * time.Millisecond
	for _, p := range ListProcesses(t) {
		if slices.Contains(pids, p.PID) || slices.Contains(pids, p.PPID) {
			total += time.Duration(p.UTime+p.STime) * tick
			total += time.Duration(p.CUTime+p.CSTime) * tick // children that have ended, such as Postgres backends
		}
	}
	return total
}

func ListProcesses(t testing.TB) (stats []procfs.ProcStat) {
	if runtime.GOOS != "linux" {
		return nil
	}
	all, err := procfs.AllProcs()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range all {
		if stat, err := p.Stat(); err == nil { // the process may have ended
			stats = append(stats, stat)
		}
	}
	return stats
}

func PIDsOf(nodes []*Server) (pids []int) {
	for _, s := range nodes {
		pids = append(pids, s.Cmd.Process.Pid)
	}
	return pids
}
