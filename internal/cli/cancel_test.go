package cli

import (
	"strings"
	"testing"
)

// An unset shell variable must not widen an action to everyone.
func TestBulkActions_RejectEmptyRecipient(t *testing.T) {
	t.Parallel()
	shop := serveWithKeys(t)("shop")
	for _, action := range []string{"cancel", "redrive", "resolve -sent"} {
		for _, flag := range []string{"-recipient", "-address"} {
			args := append(strings.Fields(action), "-type", "order_shipped", "-yes", flag, "")
			if _, stderr, code := shop.run(args...); code != 2 || !strings.Contains(stderr, "must not be empty") {
				t.Errorf("%q: got %d, %q; want a usage error", args, code, stderr)
			}
		}
	}
}
