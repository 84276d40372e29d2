//go:build !measure

package e2e

// measured says that a measured target of the Makefile runs the tests: with as
// much chaos as there should be, and with latencies held to their bounds. Here
// every promise is tried at the smallest size, and nothing is timed.
const measured = false
