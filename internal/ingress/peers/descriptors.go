package peers

import "math"

// descriptorShares divides the process's file descriptors: one share each for the HTTP,
// admin and gRPC listeners, and one for the ledger and the providers.
const descriptorShares = 4

// ForListener is like New, but also limits the connections to one listener's share of the file descriptors, so that
// clients cannot exhaust those needed for sending. If busy connections use up the share, Add closes the new connection.
func ForListener() *Peers {
	ps := New()
	ps.ceiling = int(min(descriptorLimit()/descriptorShares, math.MaxInt32))
	ps.Max = min(ps.Max, ps.ceiling)
	return ps
}
