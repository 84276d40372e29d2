package dashboard

import (
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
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

func TestDescribeDeliveryEffects_DiscountsABounce(t *testing.T) {
	t.Parallel()
	bounce := []notifier.ReceiptView{{State: notifier.StateRejected}}
	for _, tc := range []struct {
		delivery notifier.DeliveryState
		want     int
	}{
		{notifier.DeliveryState{State: notifier.StateRejected, PossibleEffects: 1, Receipts: bounce}, 0},
		{notifier.DeliveryState{State: notifier.StateDead, PossibleEffects: 1, Receipts: bounce}, 0},
		{notifier.DeliveryState{State: notifier.StateExpired, PossibleEffects: 2, Receipts: bounce}, 1},
		{notifier.DeliveryState{State: notifier.StateDead, PossibleEffects: 1}, 1},
		{notifier.DeliveryState{State: notifier.StatePending, PossibleEffects: 1, Receipts: bounce}, 1},
		{notifier.DeliveryState{State: notifier.StateDead, PossibleEffects: 1, Receipts: []notifier.ReceiptView{{State: notifier.StateDelivered}}}, 1},
	} {
		if got := describeDeliveryEffects(&notifier.Notification{}, &tc.delivery); got != describeEffects(tc.want) {
			t.Errorf("%+v: got %q, want %q", tc.delivery, got, describeEffects(tc.want))
		}
	}
}

func TestAddProblems_LinksOnlyToTheOwnTenant(t *testing.T) {
	t.Parallel()
	var who calls.Caller
	who.Tenant = "acme"
	for tenant, want := range map[string]bool{"": true, "acme": true, "globex": false} {
		problem := status.New(status.LaneOverdue, status.Subject{Lane: notifier.Lane{Channel: notifier.ChannelSMS, Account: "main"}})
		problem.Tenant = tenant
		alerts := addProblems(nil, []status.Problem{problem}, &who)
		if got := alerts[0].Path != ""; got != want {
			t.Errorf("tenant %q: got a link: %t, want %t", tenant, got, want)
		}
	}
}

func TestDescribeBulkResult_ResolvedButNotRedriven(t *testing.T) {
	t.Parallel()
	acted := notifier.Acted{Done: 2, Refused: 2, Refusals: []notifier.Refusal{{Detail: "expired"}}}
	const want = "0 deliveries redriven. 2 rejected: expired. 2 resolved as not sent."
	if got := describeBulkResult(group{}, resolveAndRedrive, &acted, shownSet{}); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDescribeBulkResult_SecondClick(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		action action
		acted  notifier.Acted
		want   string
	}{
		{redrive, notifier.Acted{}, "Already done: an earlier request handled 5 deliveries."},
		{dismiss, notifier.Acted{Already: 5}, "Already done: an earlier request handled 5 deliveries."},
		{resolveAndRedrive, notifier.Acted{Already: 5}, "Already done: an earlier request handled 5 deliveries."},
		{resolveAndRedrive, notifier.Acted{Done: 5, Redriven: 2}, "2 deliveries redriven. An earlier request handled 3 more."},
		{redrive, notifier.Acted{Done: 2, Already: 1}, "2 deliveries redriven. An earlier request handled 3 more."},
		{redrive, notifier.Acted{Done: 2, Next: "0"}, "2 deliveries redriven. More deliveries remain: submit the form again."},
		{redrive, notifier.Acted{Skipped: 5}, "Nothing was left to do. 5 skipped because an earlier redrive created them."},
	} {
		if got := describeBulkResult(group{}, tc.action, &tc.acted, shownSet{Count: 5}); got != tc.want {
			t.Errorf("%s, %+v: got %q, want %q", tc.action.Value, tc.acted, got, tc.want)
		}
	}
}

func TestDescribeCancelledHeld(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		done, vanished int
		want           string
	}{
		{5, 0, "5 news deliveries cancelled."},
		{2, 3, "2 news deliveries cancelled. 3 more had already been cancelled or had expired."},
		{0, 5, "5 news deliveries had already been cancelled or had expired."},
	} {
		if got := describeCancelledHeld(tc.done, tc.vanished, "news"); got != tc.want {
			t.Errorf("got %q, want %q", got, tc.want)
		}
	}
}

func TestExplainThrottling(t *testing.T) {
	t.Parallel()
	const (
		limit       = "the provider is rate limiting requests"
		deferred    = "the provider has deferred this address"
		unavailable = "the provider is unavailable"
		unexplained = "the provider has asked to try again later"
	)
	for response, want := range map[string]string{
		"421 4.3.2 Service not available":      unavailable,
		"421":                                  unavailable,
		"451 4.3.0 Temporary system problem":   unavailable,
		"451 4.7.1 Greylisted, come back soon": deferred,
		"450 4.2.0":                            deferred,
		"452 4.2.2 Mailbox full":               deferred,
		"421 4.7.0 Too many connections":       limit,
		"429 rate_limit_exceeded":              limit,
		"454 4.7.0 Temporary failure":          unexplained,
		"proxy refused the tunnel":             unexplained,

		"454 Throttling failure: Maximum sending rate exceeded": limit,
	} {
		got := explainThrottling(notifier.ChannelEmail, response)
		if got.meaning != want || strings.Contains(got.nextStep, "max_per_second") != (want == limit) {
			t.Errorf("%q: got %+v, want %q", response, got, want)
		}
	}
}

func TestRewind_ABounceDoesNotRuleOutTheLostSend(t *testing.T) {
	t.Parallel()
	for effects, want := range map[int]bool{0: true, 2: true} {
		d := &notifier.DeliveryState{State: notifier.StateDead, PossibleEffects: effects, Receipts: []notifier.ReceiptView{{State: notifier.StateRejected}}}
		if got := (rewind{mayLackSend: true}).hidesArrival(d); got != want {
			t.Errorf("%d possible effects: got %t, want %t", effects, got, want)
		}
	}
	for _, state := range []notifier.State{notifier.StateRejected, notifier.StateDead, notifier.StateExpired} {
		d := &notifier.DeliveryState{State: state, PossibleEffects: 1, Receipts: []notifier.ReceiptView{{State: notifier.StateRejected}}}
		for _, restored := range []bool{true, false} {
			if got := (rewind{mayLackSend: restored}).hidesArrival(d); got != restored {
				t.Errorf("%s, restored %t: got %t", state, restored, got)
			}
		}
	}
}
