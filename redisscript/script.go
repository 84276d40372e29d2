package redisscript

import (
	"crypto/sha1"
	"encoding/hex"

	"github.com/redis/go-redis/v9"
)

// Script is an idempotent Lua script or built-in Redis command.
type Script struct {
	// name is the command's name, or the script's name in errors.
	name   string
	source string
	// digest is the SHA-1 of source. It is empty for a command.
	digest string
	// together is true if the script serves several calls in one execution.
	together bool
}

// New returns a script that errors identify by its digest.
func New(source string) *Script {
	s := Named("", source)
	s.name = "the script " + s.digest
	return s
}

// Named returns a script that errors identify by name, such as its file path.
func Named(name, source string) *Script {
	sum := sha1.Sum([]byte(source))
	return &Script{name: name, source: source, digest: hex.EncodeToString(sum[:])}
}

// Together returns a script that handles a batch of calls. Run concatenates the KEYS
// and ARGV of the calls in a pipeline, and the script must return a list with one
// result per call. Calls are not combined on a cluster, where their keys would have to
// share a slot.
func Together(name, source string) *Script {
	s := Named(name, source)
	s.together = true
	return s
}

// Command returns a Script that runs a built-in command, which is several times
// cheaper than Lua.
func Command(name string) *Script { return &Script{name: name} }

// noRetryCmd is a command that go-redis never resends, which also applies to the rest of its pipeline. A
// cluster client ignores MaxRetries, so there is no other way to disable its retries.
type noRetryCmd struct{ *redis.Cmd }

// NoRetry disables go-redis retries.
func (noRetryCmd) NoRetry() bool { return true }
