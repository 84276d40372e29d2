package lazyregexp

import "testing"

// Every package relies on this to detect its invalid expressions before a user does.
func TestNew_CompilesAtOnceInTests(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("New accepted an invalid expression")
		}
	}()
	New("(")
}
