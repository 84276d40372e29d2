package demo

import (
	"testing"

	"github.com/notifier/notifier"
)

// A scene must not depend on how soon a receipt arrives.
func TestStateMatches_AcceptsDeliveredForSent(t *testing.T) {
	t.Parallel()
	const sent, delivered, unknown = notifier.StateSent, notifier.StateDelivered, notifier.StateUnknown
	for _, c := range []struct {
		got, want notifier.State
		matches   bool
	}{{sent, sent, true}, {delivered, sent, true}, {sent, delivered, false}, {unknown, sent, false}, {delivered, unknown, false}} {
		if stateMatches(c.got, c.want) != c.matches {
			t.Errorf("state %s, expected %s: got %v, want %v", c.got, c.want, !c.matches, c.matches)
		}
	}
}
