// Package operators tests what operators do and see: pauses, cancellations, redrives, bulk actions, random mixes of
// those with other features, and the metrics, logs and counts.
package operators

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestMain(m *testing.M) { servertest.Main(m) }
