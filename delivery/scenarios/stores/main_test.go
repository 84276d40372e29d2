// Package stores tests the engine while its ledger or Redis is slow, unavailable or restored from a backup: leases,
// claims, permits, clocks, overload and restarts.
package stores

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestMain(m *testing.M) { servertest.Main(m) }
