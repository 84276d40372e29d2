//go:build !measure

package e2e

// Measured is true with the measure build tag, which runs the tests at full scale and enforces
// their latency limits. Otherwise, they run at the smallest scale and assert no timing.
const Measured = false
