//go:build measure

package e2e

// measured is explained in measure_off_test.go.
const measured = true
