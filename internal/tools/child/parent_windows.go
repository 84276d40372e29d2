package child

import "syscall"

// DieWithParent returns nil. Ctrl-C reaches both the parent and its children.
func DieWithParent() *syscall.SysProcAttr { return nil }
