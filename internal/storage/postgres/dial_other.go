//go:build !linux

package postgres

import "syscall"

// setUserTimeout is nil, because only Linux has TCP_USER_TIMEOUT.
var setUserTimeout func(network, address string, c syscall.RawConn) error
