package notifier_test

import (
	"testing"

	"github.com/notifier/notifier"
)

// decision is the expected class and whether the route stops.
type decision struct {
	class notifier.Class
	stop  bool
}

var (
	reached      = decision{notifier.ClassReached, true}
	declined     = decision{notifier.ClassDeclined, true}
	failed       = decision{notifier.ClassFailed, false}
	doubtStops   = decision{notifier.ClassPossiblyReached, true}
	doubtMovesOn = decision{notifier.ClassPossiblyReached, false}
	waits        = decision{notifier.ClassReachable, false}
)

func wantDecisions(t *testing.T, name string, claimFirst, sendFirst decision, deliveries ...notifier.DeliveryState) {
	t.Helper()
	for order, want := range map[notifier.Order]decision{notifier.OrderClaimFirst: claimFirst, notifier.OrderSendFirst: sendFirst} {
		if c := notifier.Classify(order, deliveries...); (decision{c.Class, c.Stop}) != want {
			t.Errorf("%s under %s: got %+v, want %+v", name, order, c, want)
		}
	}
}

// This test fails until every new end reason or suppression cause is given an expected classification here.
func TestClassify_EveryReasonAndCause(t *testing.T) {
	type row struct {
		state                 notifier.State
		claimFirst, sendFirst decision
	}
	unknown := row{notifier.StateUnknown, doubtStops, doubtMovesOn}
	rejected := row{notifier.StateRejected, failed, failed}
	cancelled := row{notifier.StateCancelled, declined, declined}
	blocked, withheld := row{notifier.StateSuppressed, failed, failed}, row{notifier.StateSuppressed, declined, declined}
	reasons := map[notifier.Reason]row{
		"reply_lost": unknown, "worker_lost": unknown, "time_out": unknown, "provider_error": unknown, "unknowns_used": unknown,
		"invalid_address": rejected, "forbidden_address": rejected, "bad_content": rejected,
		"caller": cancelled, "operator": cancelled, "forgotten": cancelled,
		"capped": withheld, "stale": withheld, "gave_up": blocked, "not_allowed": blocked,
		"suppression":   blocked, // an earlier release stored no cause
		"refused":       {notifier.StateRejected, doubtStops, failed},
		"too_late":      {notifier.StateExpired, failed, failed},
		"attempts_used": {notifier.StateDead, failed, failed},
	}
	causes := map[notifier.SuppressionCause]row{
		"unsubscribe": withheld, "stop": blocked, "invalid_address": blocked, "operator": blocked,
		"complaint": {notifier.StateSuppressed, declined, failed},
	}
	for _, reason := range notifier.AllEndReasons() {
		r := reasons[reason]
		wantDecisions(t, string(reason), r.claimFirst, r.sendFirst, notifier.DeliveryState{State: r.state, Reason: reason})
	}
	for _, cause := range notifier.AllSuppressionCauses() {
		r := causes[cause]
		wantDecisions(t, string(cause), r.claimFirst, r.sendFirst, notifier.DeliveryState{State: r.state, Reason: notifier.ReasonSuppression, Cause: cause})
	}
}

func TestClassify_EvidenceAndSeveralDeliveries(t *testing.T) {
	type all = []notifier.DeliveryState
	did := func(act notifier.ActKind) []notifier.ActView { return []notifier.ActView{{Act: act}} }
	receipt := func(s notifier.State) []notifier.ReceiptView { return []notifier.ReceiptView{{State: s}} }
	for name, c := range map[string]struct {
		deliveries            all
		claimFirst, sendFirst decision
	}{
		"receipt while waiting":    {all{{State: "pending", PossibleEffects: 1, Receipts: receipt("delivered")}}, reached, reached},
		"receipt after expiry":     {all{{State: "expired", PossibleEffects: 1, Receipts: receipt("sent")}}, reached, reached},
		"bounce":                   {all{{State: "rejected", Reason: "invalid_address", PossibleEffects: 1, Receipts: receipt("rejected")}}, doubtStops, failed},
		"retries used up the cap":  {all{{State: "suppressed", Reason: "capped", PossibleEffects: 3}}, doubtStops, doubtMovesOn},
		"unsubscribed after a try": {all{{State: "suppressed", Reason: "suppression", Cause: "unsubscribe", PossibleEffects: 1}}, doubtStops, doubtStops},
		"resolved as not sent":     {all{{State: "unknown", PossibleEffects: 1, Acts: did("not_sent")}}, failed, failed},
		"cancelled when dead":      {all{{State: "dead", Reason: "attempts_used", Acts: did("cancel")}}, declined, declined},
		"one device of two":        {all{{State: "pending"}, {State: "sent"}}, reached, reached},
		"one device is left":       {all{{State: "dead"}, {State: "pending"}}, waits, waits},
		"only the bcc was sent":    {all{{State: "rejected", Reason: "invalid_address"}, {State: "sent", Copy: true}}, failed, failed},
		"no main recipient":        {all{{State: "sent", Copy: true}}, reached, reached},
		"redrive of a capped one":  {all{{State: "suppressed", Reason: "capped", Acts: did("redrive")}, {State: "dead"}}, failed, failed},
		"redrive of an unknown":    {all{{State: "unknown", Acts: did("redrive")}, {State: "dead"}}, doubtStops, doubtMovesOn},
	} {
		wantDecisions(t, name, c.claimFirst, c.sendFirst, c.deliveries...)
	}
}
