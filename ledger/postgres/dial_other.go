//go:build !linux

package postgres

import "syscall"

// unacknowledged is nil, because only Linux has TCP_USER_TIMEOUT.
var unacknowledged func(network, address string, c syscall.RawConn) error
