package testkit

import "testing"

func TestFreeAddress_IsUnique(t *testing.T) {
	seen := map[string]bool{}
	for range 500 { // random choices alone would almost certainly collide
		addr := FreeAddress(t)
		if seen[addr] {
			t.Fatalf("%s was returned twice", addr)
		}
		seen[addr] = true
	}
}
