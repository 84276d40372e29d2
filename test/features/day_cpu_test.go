package features

import (
	"runtime"
	"time"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// maxCPURatio is the highest allowed ratio of a lived-in installation's CPU time per message to that of a new one.
// While the machine has idle cores, latency does not reveal such a cost.
const maxCPURatio = 2

// cpuUsage is the CPU time of an installation's nodes and stores, and the number of notifications sent to it.
type cpuUsage struct {
	cpu      time.Duration
	messages int64
}

func (u cpuUsage) cpuPerMessage() time.Duration { return u.cpu / time.Duration(u.messages) }

// readCPUUsage returns the totals so far.
func (d *day) readCPUUsage() cpuUsage {
	pids := e2e.PIDsOf(d.Nodes)
	if d.postgres != nil {
		pids = append(pids, d.postgres.Pid(), d.redis.Pid())
	}
	return cpuUsage{cpu: e2e.CPUTimeOf(d.t, pids), messages: d.keys.Load()}
}

func (d *day) addCPUUsageSince(before cpuUsage) {
	now := d.readCPUUsage()
	d.shiftUsage.cpu += now.cpu - before.cpu
	d.shiftUsage.messages += now.messages - before.messages
}

// checkCPU compares the CPU time per message during the shifts with that of a new installation.
func (d *day) checkCPU(baseline *day) {
	if runtime.GOOS != "linux" {
		d.t.Log("CPU time is compared only on Linux")
		return
	}
	livedIn := d.shiftUsage.cpuPerMessage()
	ratio := float64(livedIn) / float64(baseline.shiftUsage.cpuPerMessage())
	d.t.Logf("each of %d messages took %s of CPU time, or %.2f times as much as each of %d in a new, healthy installation",
		d.shiftUsage.messages, livedIn, ratio, baseline.shiftUsage.messages)
	if ratio > maxCPURatio {
		d.t.Errorf("the CPU time per message is too high: want at most %d times", maxCPURatio)
	}
}
