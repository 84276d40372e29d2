// Package outages tests the engine while providers or receivers fail, hang or throttle: circuit breakers, probes,
// retries, failovers, the health that a node reports, and how many messages arrive after the recovery.
package outages

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestMain(m *testing.M) { servertest.Main(m) }
