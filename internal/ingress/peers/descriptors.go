package peers

import "github.com/notifier/notifier/internal/provider/descriptors"

// ForListener is like New, but also limits the connections to one listener's share of the file descriptors, so that
// clients cannot exhaust those needed for sending. If busy connections use up the share, Add closes the new connection.
func ForListener() *Peers {
	ps := New()
	ps.ceiling = descriptors.Share()
	ps.Max = min(ps.Max, ps.ceiling)
	return ps
}
