package suppression

import (
	"testing"

	"github.com/notifier/notifier"
)

// The first three formats of the evidence are stored by every release.
func TestOriginOf(t *testing.T) {
	t.Parallel()
	id, other := notifier.DeliveryID{Notification: notifier.ID{1}, Ordinal: 2}, notifier.DeliveryID{Notification: notifier.ID{3}}
	for _, tc := range []struct {
		by, evidence string
		want         bool
	}{
		{notifier.ByProvider, "410 Unregistered, dead since 2026-05-03T10:00:00Z; " + id.String() + ", attempt 1", true},
		{notifier.ByProvider, "bounced 5.1.1; " + id.String() + ", by receipt", true},
		{notifier.ByRecipient, "the link in " + id.String() + ", by one-click POST", true},
		{notifier.ByProvider, "550 see " + other.String() + "; " + id.String() + ", attempt 1", true},
		{notifier.ByProvider, "dlv_1", false},
		{notifier.ByProvider, "", false},
		{"on-call", "see " + id.String(), false},
	} {
		got, ok := originOf(&notifier.Suppression{Address: notifier.Address{Value: "ann@example.com"}, By: tc.by, Evidence: tc.evidence})
		if ok != tc.want || ok && got != id {
			t.Errorf("%q by %s: got %v, %t", tc.evidence, tc.by, got, ok)
		}
	}
}
