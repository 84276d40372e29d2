//go:build !linux

package procstate

import (
	"bytes"
	"errors"
	"os/exec"
	"strconv"
)

// readState returns the state letter of a process, or 0 if there is no such process. It returns '?' if ps does not start.
func readState(pid int) byte {
	out, err := exec.Command("ps", "-o", "state=", "-p", strconv.Itoa(pid)).Output()
	if state := bytes.TrimSpace(out); len(state) > 0 {
		return state[0]
	}
	if _, ok := errors.AsType[*exec.ExitError](err); ok {
		return 0
	}
	return '?'
}
