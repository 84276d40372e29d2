//go:build !race

package deliverytest

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// RequireThoroughOrRace is like testkit.RequireThorough, but the test also runs in "make race".
func RequireThoroughOrRace(t *testing.T) {
	t.Helper()
	testkit.RequireThorough(t)
}
