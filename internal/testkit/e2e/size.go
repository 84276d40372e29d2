package e2e

import (
	"flag"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// RunsEveryCell reports whether the matrices run in full. Otherwise, each runs a fixed sample.
func RunsEveryCell() bool { return Measured || testkit.Thorough() || *Update }

// RequireFullRun skips a test in "make test". It runs in "make thorough" and with the measure build tag.
func RequireFullRun(t *testing.T) {
	t.Helper()
	if !RunsEveryCell() {
		testkit.RequireThorough(t)
	}
}

// SampleOrAll returns sample in "make test", and all in a full run.
func SampleOrAll[T any](sample, all T) T {
	if RunsEveryCell() {
		return all
	}
	return sample
}

// LedgersToTest returns the ledgers on which a feature's test runs. "make test" leaves Postgres to the conformance suite.
func LedgersToTest() []string {
	return SampleOrAll([]string{"sqlite"}, []string{"sqlite", "postgres"})
}

// ByScale returns full with the measure build tag, and little otherwise.
func ByScale[T any](little, full T) T {
	if Measured {
		return full
	}
	return little
}

// ParallelUnlessMeasured calls t.Parallel, except with the measure build tag, where other tests would distort
// latencies.
func ParallelUnlessMeasured(t *testing.T) {
	if !Measured {
		t.Parallel()
	}
}

// Update is the flag that rewrites golden files.
var Update = flag.Bool("update", false, "write the tables that the matrices are compared with")
