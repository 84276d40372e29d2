// Package descriptors divides the process's file descriptors, so that one use cannot exhaust them.
package descriptors

import "math"

// shares has one share each for the HTTP, admin and gRPC listeners, and one for the ledger and the providers.
const shares = 4

// Share returns the number of file descriptors in one share.
func Share() int { return int(min(processLimit()/shares, math.MaxInt32)) }
