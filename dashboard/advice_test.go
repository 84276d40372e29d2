package dashboard

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/status"
)

func TestDescribeDeliveryEffects_BesideAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	n := &notifier.Notification{Deliveries: []notifier.DeliveryState{
		{State: notifier.StateRejected},
		{ID: notifier.DeliveryID{Ordinal: 1}, State: notifier.StateUnknown, PossibleEffects: 1},
	}}
	if got, want := describeDeliveryEffects(n, &n.Deliveries[0]), "this delivery has not arrived"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAddProblems_LinksOnlyToTheOwnTenant(t *testing.T) {
	t.Parallel()
	var who calls.Caller
	who.Tenant = "acme"
	for tenant, want := range map[string]bool{"": true, "acme": true, "globex": false} {
		alerts := addProblems(nil, []status.Problem{{Tenant: tenant}}, &who)
		if got := alerts[0].Path != ""; got != want {
			t.Errorf("tenant %q: got a link: %t, want %t", tenant, got, want)
		}
	}
}

func TestDescribeBulkResult_ResolvedButNotRedriven(t *testing.T) {
	t.Parallel()
	acted := notifier.Acted{Done: 2, Refused: 2, Refusals: []notifier.Refusal{{Detail: "expired"}}}
	const want = "0 deliveries redriven. 2 rejected: expired. 2 resolved as not sent."
	if got := describeBulkResult(group{}, resolveAndRedrive, &acted); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
