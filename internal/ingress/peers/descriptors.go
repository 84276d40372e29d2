package peers

import "math"

// descriptorShares divides the process's file descriptors: one share each for the HTTP,
// admin and gRPC listeners, and one for the ledger and the providers.
const descriptorShares = 4

// ForListener is like New, but also keeps the connections within one listener's share of
// the file descriptor limit, so that clients cannot prevent the process from sending.
// If the share is used up by busy connections, Add closes the new one.
func ForListener() *Peers {
	ps := New()
	ps.ceiling = int(min(descriptorLimit()/descriptorShares, math.MaxInt32))
	ps.Max = min(ps.Max, ps.ceiling)
	return ps
}
