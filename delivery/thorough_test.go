//go:build !race

package delivery_test

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// requireThoroughOrRace is like testkit.RequireThorough, but the test also runs in "make race".
func requireThoroughOrRace(t *testing.T) {
	t.Helper()
	testkit.RequireThorough(t)
}
