//go:build !linux

package child

import "syscall"

// DieWithParent returns nil, because there is no portable equivalent of Pdeathsig. Ctrl-C reaches
// both the parent and its children.
func DieWithParent() *syscall.SysProcAttr { return nil }
