// Package e2e tests the notifier binary, its manual and its deployment files against
// real stores and simulated providers.
package e2e

import (
	"flag"
	"os"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/servertest"
)

func TestMain(m *testing.M) {
	// The tests mostly wait for processes, so run more of them than there are CPUs.
	if err := flag.Set("test.parallel", "8"); err != nil {
		panic(err)
	}
	code := m.Run()
	servertest.StopShared()
	testkit.RemoveBinaries()
	os.Exit(code)
}
