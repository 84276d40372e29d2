package postgres

import (
	"context"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	readOnly           = "25006"
	deadlock           = "40P01"
	serialization      = "40001"
	lockUnavailable    = "55P03"
	queryCanceled      = "57014"
	undefinedTable     = "42P01"
	duplicateTable     = "42P07"
	sequenceExhausted  = "2200H"
	permissionDenied   = "42501"
	dataCorrupted      = "XX001"
	outOfMemory        = "53200" // also returned if the lock table is full
	tooManyConnections = "53300"
	checkViolation     = "23514" // also returned if a row has no partition
)

// isTransactionConflict reports whether a statement lost a conflict with another transaction. It wrote nothing and can be retried.
func isTransactionConflict(err error) bool {
	return slices.Contains([]string{deadlock, serialization, lockUnavailable}, sqlState(err))
}

// isTimeout reports whether a statement exceeded statement_timeout or its caller's deadline.
func isTimeout(err error) bool {
	return sqlState(err) == queryCanceled || errors.Is(err, context.DeadlineExceeded)
}

// mayHaveCommitted reports whether a write may have committed despite the error.
func mayHaveCommitted(err error) bool {
	if _, connecting := errors.AsType[*pgconn.ConnectError](err); connecting || pgconn.SafeToRetry(err) {
		return false
	}
	state := sqlState(err)
	switch {
	case state == "": // no response from the server
		return true
	case state[:2] == "08" || state[:2] == "57" || state == "40003":
		// A connection failure, shutdown or cancellation can be reported after the commit record was written.
		return true
	}
	return false
}

func sqlState(err error) string {
	if server, ok := errors.AsType[*pgconn.PgError](err); ok {
		return server.Code
	}
	return ""
}

// IsPermissionDenied reports whether Postgres refused a statement because the role lacks a privilege.
func IsPermissionDenied(err error) bool { return sqlState(err) == permissionDenied }
