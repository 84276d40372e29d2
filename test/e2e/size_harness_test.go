package e2e

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// runsEveryCell reports whether the matrices run in full. Otherwise, each runs a fixed sample.
func runsEveryCell() bool { return measured || testkit.Thorough() || *update }

// requireFullRun skips a test in "make test". It runs in "make thorough" and with the measure build tag.
func requireFullRun(t *testing.T) {
	t.Helper()
	if !runsEveryCell() {
		testkit.RequireThorough(t)
	}
}

// sampleOrAll returns sample in "make test", and all in a full run.
func sampleOrAll[T any](sample, all T) T {
	if runsEveryCell() {
		return all
	}
	return sample
}

// ledgersToTest returns the ledgers on which a feature's test runs. "make test" leaves Postgres to the conformance suite.
func ledgersToTest() []string {
	return sampleOrAll([]string{"sqlite"}, []string{"sqlite", "postgres"})
}
