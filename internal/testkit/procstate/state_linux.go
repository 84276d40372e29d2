package procstate

import (
	"bytes"
	"fmt"
	"os"
)

// readState returns the state letter of a process, or 0 if there is no such process.
func readState(pid int) byte {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	// The format is "pid (name) state …", and the name can contain any character.
	state := bytes.TrimSpace(stat[bytes.LastIndexByte(stat, ')')+1:])
	if err != nil || len(state) == 0 {
		return 0
	}
	return state[0]
}
