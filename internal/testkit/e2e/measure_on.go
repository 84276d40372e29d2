//go:build measure

package e2e

// Measured is explained in measure_off.go.
const Measured = true
