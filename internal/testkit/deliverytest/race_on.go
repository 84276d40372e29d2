//go:build race

package deliverytest

import "testing"

// RequireThoroughOrRace is explained in race_off.go.
func RequireThoroughOrRace(*testing.T) {}
