//go:build race

package delivery_test

import "testing"

// requireThoroughOrRace is explained in thorough_test.go.
func requireThoroughOrRace(*testing.T) {}
