// Package e2e holds the fixtures of the tests that run the notifier binary: test/crash, test/features,
// test/manual and test/measure. A fixture that only one of those packages needs belongs in that package.
//
// [WriteInstallation] writes a configuration for the simulated providers, a [Server] is one "notifier serve"
// process, and a [Cluster] is several servers that share Postgres and Redis. [CheckLog] verifies the delivery
// guarantees by comparing the providers' log with the ledger, and test/crash tests it.
//
// Tests run at three sizes. "make test" samples or skips the large ones, and "make thorough" runs them: see
// [SampleOrAll] and [RequireFullRun]. The targets in test/measure.mk set the build tag measure, which selects
// the full scale and enforces the latency limits: see [ByScale].
package e2e

import (
	"flag"
	"os"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Main runs a package's tests, and then removes the shared servers and the binaries. Call it in TestMain.
func Main(m *testing.M) {
	// The tests mostly wait for processes, so run more of them than there are CPUs. "make test" and
	// "make thorough" run several packages at once, whereas a measured package has the machine to itself.
	if err := flag.Set("test.parallel", ByScale("4", "8")); err != nil {
		panic(err)
	}
	code := m.Run()
	servertest.StopShared()
	testkit.RemoveBinaries()
	os.Exit(code)
}

// RequireNoError ends the test if err is not nil.
func RequireNoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
