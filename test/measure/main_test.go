//go:build measure

// Package measure produces the manual's performance figures from the notifier binary. Every file needs
// the build tag measure, so "make test" does not compile it. "make help-measure" lists the targets.
package measure

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
