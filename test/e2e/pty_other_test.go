//go:build !linux

package e2e

import (
	"os"
	"testing"
)

// openPseudoTerminal returns nil, because it is implemented only for Linux.
func openPseudoTerminal(testing.TB) (window, terminal *os.File) { return nil, nil }
