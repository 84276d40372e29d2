//go:build !linux

package manual

import (
	"os/exec"
	"testing"
)

// newNetworkNamespace reports false, because only Linux has network namespaces.
func newNetworkNamespace(*testing.T) (start func(*exec.Cmd) error, ok bool) { return nil, false }
