package servertest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// releaseMemoryOnExit marks the running server's System V shared memory segment for removal, which happens when its last
// process exits. A killed server would otherwise leak the segment until the next reboot, and macOS allows only 32.
func (p *Postgres) releaseMemoryOnExit() error {
	const segmentLine = 7 // holds the segment's key and ID
	file := filepath.Join(p.data, "postmaster.pid")
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	lines := strings.Split(string(text), "\n")
	if len(lines) < segmentLine {
		return fmt.Errorf("%s names no shared memory segment", file)
	}
	var key uint64
	var id int
	if _, err := fmt.Sscan(lines[segmentLine-1], &key, &id); err != nil {
		return fmt.Errorf("%s:%d: %w", file, segmentLine, err)
	}
	if _, err := unix.SysvShmCtl(id, unix.IPC_RMID, nil); err != nil {
		return fmt.Errorf("remove shared memory segment %d: %w", id, err)
	}
	return nil
}
