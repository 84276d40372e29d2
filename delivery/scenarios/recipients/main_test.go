// Package recipients tests the rules that decide what a recipient gets: opt-outs, suppressions, frequency caps, quiet
// hours, routes, and the receipts that affect them.
package recipients

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestMain(m *testing.M) { servertest.Main(m) }
