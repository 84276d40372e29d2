package redisscript

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// ErrUnreachable reports that Redis was down, unresponsive or rejecting all writes
// until Run timed out, or that it is full. The call may have been executed any number of times.
var ErrUnreachable = errors.New("redis is unreachable")

func wrapUnreachable(cause error) error {
	return fmt.Errorf("%w: %w", ErrUnreachable, cause)
}

// ErrRefused reports that Redis rejected a specific script or command: permission was
// denied, the command is unknown, or the script failed. Retrying will not help until
// the server is fixed, but other calls may work.
var ErrRefused = errors.New("redis rejected a call")

// refusal is the server's rejection of one script or command.
type refusal struct {
	name  string
	cause error
	at    time.Time
}

func (r *refusal) Error() string { return fmt.Sprintf("redis rejected %s: %v", r.name, r.cause) }
func (r *refusal) Unwrap() error { return r.cause }

// Is also matches ErrUnreachable if permission was denied, so that callers use their fallback for an outage.
func (r *refusal) Is(target error) bool {
	return target == ErrRefused || target == ErrUnreachable && strings.HasPrefix(r.cause.Error(), "NOPERM")
}

// errNoReply marks a command that has neither a reply nor an error. If the server rejects a connection,
// go-redis reports that on the pipeline but not on its commands.
var errNoReply = errors.New("no reply received")

// transientPrefixes start the errors of a server that temporarily rejects all commands. None of them
// indicates a faulty script.
var transientPrefixes = [...]string{
	"LOADING", "BUSY ", "MASTERDOWN", "READONLY", // starting, busy or a replica
	"CLUSTERDOWN", "TRYAGAIN", "MOVED ", "ASK ", // cluster reconfiguration
	"OOM ", "MISCONF", "NOREPLICAS", // writes are disabled
	"NOAUTH", "WRONGPASS", // authentication failed
	"ERR max number of clients", "ERR max daily request",
	"UNKILLABLE",
}

// isRetryable reports whether a failed call should be retried, which is true unless the server rejected the
// script itself.
func isRetryable(err error) bool {
	_, replied := errors.AsType[redis.Error](err)
	return !replied || hasReplyPrefix(err, transientPrefixes[:]...)
}

// hasReplyPrefix reports whether err is a reply from the server that starts with one of the prefixes.
func hasReplyPrefix(err error, prefixes ...string) bool {
	reply, ok := errors.AsType[redis.Error](err)
	return ok && slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(reply.Error(), prefix) })
}

// Refuses reports whether err is a permanent rejection by the server, rather than a
// transient or network error.
func Refuses(err error) bool { return err != nil && !isRetryable(err) }

// isMisdirected reports whether a standalone client got a redirect, which means that the URL points at a
// cluster node.
func (r *Runner) isMisdirected(err error) bool {
	return r.cluster == nil && hasReplyPrefix(err, "MOVED ")
}

// isSlotMigration reports whether err is caused by keys moving between two healthy cluster nodes.
func isSlotMigration(err error) bool { return hasReplyPrefix(err, "TRYAGAIN", "MOVED ", "ASK ") }

// isOutOfMemory reports whether the server rejected a write because it has reached maxmemory. Redis 6 wraps that
// error if it occurs in a script.
func isOutOfMemory(err error) bool {
	reply, ok := errors.AsType[redis.Error](err)
	return ok && strings.Contains(reply.Error(), "OOM command not allowed")
}

// isUnknownScript reports whether the server has not cached the script, and so executed nothing.
func isUnknownScript(err error) bool { return hasReplyPrefix(err, "NOSCRIPT") }
