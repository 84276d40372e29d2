//go:build measure

package operators

// cancelRaces is explained in cancel_race_off_test.go.
const cancelRaces = 10_000
