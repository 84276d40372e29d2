//go:build !measure

package operators

// cancelRaces is how many cancellations race an attempt, on each ledger.
const cancelRaces = 300
