//go:build !linux

package e2e

import (
	"os/exec"
	"testing"
)

// ownNetwork reports false: only Linux has networks that a process can make.
func ownNetwork(*testing.T) (start func(*exec.Cmd) error, ok bool) { return nil, false }
