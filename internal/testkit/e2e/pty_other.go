//go:build !linux

package e2e

import (
	"os"
	"testing"
)

// OpenPseudoTerminal returns nil, because it is implemented only for Linux.
func OpenPseudoTerminal(testing.TB) (window, terminal *os.File) { return nil, nil }
