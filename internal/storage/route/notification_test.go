package route

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestNeedsFailures(t *testing.T) {
	t.Parallel()
	failed := failedWith(Failure{Fence: 1})
	n := deliveries{combine(bulk, failed), bulk, failed}.load()
	for i, want := range []bool{true, false, false} {
		if got := n.Deliveries[i].NeedsFailures(); got != want {
			t.Errorf("delivery %d: got %t, want %t", i, got, want)
		}
	}
}

func TestSetQueued(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name              string
		order             notifier.Order
		leased, permitted bool
		state             notifier.State
		reason            notifier.Reason
		inFlight          bool
	}{
		{"pending", notifier.OrderSendFirst, false, false, notifier.StatePending, notifier.ReasonBackoff, false},
		{"leased under send_first", notifier.OrderSendFirst, true, false, notifier.StateSending, "", true},
		{"leased under claim_first", notifier.OrderClaimFirst, true, false, notifier.StateSending, "", false},
		{"permitted under claim_first", notifier.OrderClaimFirst, true, true, notifier.StateSending, "", true},
	} {
		d := Delivery{View: notifier.DeliveryState{Reason: notifier.ReasonBackoff}}
		d.SetQueued(&ledger.Course{Order: c.order, Maybe: 1, Fails: 2, Cancel: notifier.ReasonCaller}, 3, c.leased, c.permitted)
		got := []any{d.View.State, d.View.Reason, d.InFlight, d.View.PossibleEffects, d.Fails, d.Fence, d.Cancel}
		want := []any{c.state, c.reason, c.inFlight, 1, 2, int64(3), notifier.ReasonCaller}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.name, diff)
		}
	}
}

func TestRouteExpiry_IsRestored(t *testing.T) {
	t.Parallel()
	redrive := Delivery{Delivery: notifier.Delivery{ExpiresAt: at(3 * time.Hour)}}
	for stored, want := range map[time.Time]time.Duration{redrive.RouteExpiry(): 3 * time.Hour, {}: time.Hour} { // early releases stored none
		n := deliveries{combine(expired, withEvidence(ledger.EvidenceSummary{Kind: ledger.EvidenceRedrive, ExpiresAt: stored}), cancelledTooLate)}.load()
		redrive.RedriveOf = n.Deliveries[0].ID
		n.Add(&redrive, "", nil)
		if got := elapsed(n.expiryOf(&redrive)); got != want {
			t.Errorf("stored %v: got the expiry %v, want %v", stored, got, want)
		}
	}
}

func TestApplyEvidence_KeepsOnlyTheCauseOfASuppression(t *testing.T) {
	t.Parallel()
	for reason, want := range map[notifier.Reason]notifier.SuppressionCause{
		notifier.ReasonSuppression: "stored", notifier.ReasonCapped: "stored", notifier.ReasonRefused: "",
	} {
		v := notifier.DeliveryState{Reason: reason, Cause: "stored"}
		ApplyEvidence(&v, "", nil)
		if v.Cause != want {
			t.Errorf("%s: got the cause %q, want %q", reason, v.Cause, want)
		}
	}
}

func TestAccepted(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		evidence []ledger.EvidenceSummary
		want     bool
	}{
		{"no evidence", nil, false},
		{"delivered receipt", []ledger.EvidenceSummary{newReceipt(notifier.StateDelivered, "", 0)}, true},
		{"bounce", []ledger.EvidenceSummary{newReceipt(notifier.StateRejected, notifier.ReasonRefused, 0)}, true},
		{"late success", []ledger.EvidenceSummary{{Kind: ledger.EvidenceLate, Outcome: notifier.OutcomeSent}}, true},
		{"late rejection", []ledger.EvidenceSummary{{Kind: ledger.EvidenceLate, Outcome: notifier.OutcomeRejected}}, false},
		{"lookup that found the message", []ledger.EvidenceSummary{{Kind: ledger.EvidenceLookup, Outcome: notifier.OutcomeSent}}, true},
		{"lookup that found nothing", []ledger.EvidenceSummary{{Kind: ledger.EvidenceLookupNone}}, false},
	} {
		if got := Accepted(c.evidence); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestCorrectable_EntityVersion(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name       string
		deliveries deliveries
		want       bool
	}{
		{"no deliveries", nil, false},
		{"failed", deliveries{invalid, expired}, true},
		{"cancelled", deliveries{cancelled}, true},
		{"one delivery sent", deliveries{invalid, sent}, false},
		{"cc unfinished", deliveries{invalid, cc}, false},
		{"unknown", deliveries{unknown}, false},
		{"cancelled after an attempt that may have arrived", deliveries{combine(cancelled, maybeArrived)}, false},
		{"refused", deliveries{refused}, true},
		{"refused under claim_first", deliveries{combine(claimFirst, refused)}, false},
	} {
		if got := c.deliveries.load().Correctable(); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestResultAdd(t *testing.T) {
	t.Parallel()
	push := func(s *stored) { s.Lane.Channel = notifier.ChannelAPNs }
	all := deliveries{hop(1, maybeArrived), hop(2, due), hop(2, due), hop(2, sms, due), hop(3, push)}.load().Deliveries
	var got Result
	got.Add(&Plan{End: []Ending{{all[0], notifier.StateSuppressed, notifier.ReasonGaveUp}}, Start: all[1:3], Create: all[3:]})

	describe := func(d *Delivery, state notifier.State, reason notifier.Reason, maybe int) ledger.Swept {
		return ledger.Swept{ID: d.ID, Tenant: "shop", Order: d.Order, Lane: d.Lane, Hop: d.Terms.Hop, State: state, Reason: reason, Maybe: maybe}
	}
	want := Result{
		Ended: []ledger.Swept{describe(all[0], notifier.StateSuppressed, notifier.ReasonGaveUp, 1)},
		Created: []ledger.Swept{
			describe(all[3], notifier.StatePending, notifier.ReasonDue, 0),
			describe(all[4], notifier.StatePending, notifier.ReasonNextChannel, 0),
		},
		Started: []notifier.Lane{all[1].Lane, all[3].Lane},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestSetPosition_PlansAWriteOnlyForAChange(t *testing.T) {
	t.Parallel()
	open := Position{Hop: 1, Due: at(time.Minute), Priority: notifier.PriorityBulk}
	unchanged := Position{Hop: 1, Due: at(time.Minute)}
	for _, c := range []struct {
		name      string
		positions []Position
		want      Position
		moved     bool
	}{
		{"unchanged", []Position{unchanged}, open, false},
		{"later check", []Position{{Hop: 1, Due: at(time.Hour)}}, Position{Hop: 1, Due: at(time.Hour), Priority: notifier.PriorityBulk}, true},
		{"closed twice in one commit", []Position{closed, closed}, closed, true},
	} {
		n := deliveries{hop(1, bulk)}.load()
		n.Position = open
		for _, p := range c.positions {
			n.setPosition(p)
		}
		if n.Position != c.want || n.Plan.Moved != c.moved {
			t.Errorf("%s: got %+v and moved: %t, want %+v and %t", c.name, n.Position, n.Plan.Moved, c.want, c.moved)
		}
	}
}
