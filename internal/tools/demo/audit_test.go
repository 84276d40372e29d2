package demo

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
)

// validAudit returns a ledger and a provider log that agree: a claim_first push that was sent, and
// a send_first push whose first response was lost.
func validAudit() *audit {
	j := &audit{byID: map[string]*loggedDelivery{}, requests: 3, scenes: 1}
	entry := func(d notifier.DeliveryID, fence int64) *simulate.Entry {
		return &simulate.Entry{Channel: "apns", Address: "token", Delivery: d.String(), Fence: fence, EffectKey: d.String(), TookEffect: true, MayTakeEffect: true}
	}
	add := func(typ string, order notifier.Order, n byte, attempts ...notifier.AttemptView) {
		d := notifier.DeliveryID{Notification: notifier.ID{n}}
		nt := &notifier.Notification{ID: d.Notification, Type: typ, Order: order, State: notifier.StateSent, Repeats: 1}
		c := &loggedDelivery{typ: typ, order: order, DeliveryState: &notifier.DeliveryState{
			ID: d, Channel: notifier.ChannelAPNs, State: notifier.StateSent, Attempts: attempts, PossibleEffects: len(attempts)}}
		for _, a := range attempts {
			c.requests = append(c.requests, entry(d, a.Fence))
		}
		j.notifications, j.all, j.byID[d.String()] = append(j.notifications, nt), append(j.all, c), c
	}
	add(priceDrop, notifier.OrderClaimFirst, 1, notifier.AttemptView{Fence: 1, Outcome: "sent"})
	add(orderShipped, notifier.OrderSendFirst, 2,
		notifier.AttemptView{Fence: 1, Outcome: "unknown", Reason: notifier.ReasonReplyLost}, notifier.AttemptView{Fence: 2, Outcome: "sent"})
	j.made = totals{accepted: 2, repeats: 2}
	j.counted = j.made
	return j
}

// Each case violates one guarantee, and lists every check that must then fail.
func TestAudit_DetectsEachViolation(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		corrupt func(j *audit, claimFirst, sendFirst *loggedDelivery)
		want    []string // substrings of the checks that fail
	}{
		"valid": {func(*audit, *loggedDelivery, *loggedDelivery) {}, nil},
		"claim-first twice, by two attempts": {func(_ *audit, cf, _ *loggedDelivery) {
			again := *cf.requests[0]
			again.Fence = 2
			cf.requests = append(cf.requests, &again)
			cf.Attempts = append(cf.Attempts, notifier.AttemptView{Fence: 2, Outcome: "sent"})
			cf.PossibleEffects = 2
		}, []string{"claim_first: at most one"}},
		"claim-first, resent after a rejection": {func(_ *audit, cf, _ *loggedDelivery) {
			refused := *cf.requests[0]
			refused.Fence, refused.TookEffect = 2, false
			cf.requests = append(cf.requests, &refused)
			cf.Attempts = append(cf.Attempts, notifier.AttemptView{Fence: 2, Outcome: "rejected"})
		}, []string{"claim_first: at most one"}},
		"claim-first, resent after a transient error": {func(_ *audit, cf, _ *loggedDelivery) {
			later := *cf.requests[0]
			later.Fence, later.TookEffect, later.MayTakeEffect = 2, false, false
			cf.requests = append(cf.requests, &later)
			cf.Attempts = append(cf.Attempts, notifier.AttemptView{Fence: 2, Outcome: "not_sent"})
		}, nil},
		"send-first sent without an effect": {func(_ *audit, _, sf *loggedDelivery) {
			sf.requests = nil
		}, []string{"send_first: at least one", "accepted by the provider"}},
		"send-first dead without a reason": {func(_ *audit, _, sf *loggedDelivery) {
			sf.requests, sf.Attempts, sf.State = nil, nil, notifier.StateDead
		}, []string{"send_first: at least one"}},
		"send-first suppressed with a reason": {func(_ *audit, _, sf *loggedDelivery) {
			sf.requests, sf.Attempts, sf.State, sf.Reason = nil, nil, notifier.StateSuppressed, notifier.ReasonCapped
		}, nil},
		"send-first resent after sent": {func(_ *audit, _, sf *loggedDelivery) {
			sf.Attempts[0] = notifier.AttemptView{Fence: 1, Outcome: "sent"}
		}, []string{"after unknown or rejected"}},
		"send-first resent after a rejection": {func(_ *audit, _, sf *loggedDelivery) {
			sf.requests[0].TookEffect, sf.PossibleEffects = false, 1
			sf.Attempts[0] = notifier.AttemptView{Fence: 1, Outcome: "rejected", Reason: notifier.ReasonRefused}
		}, nil},
		"send-first resent after a permanent rejection": {func(_ *audit, _, sf *loggedDelivery) {
			sf.requests[0].TookEffect, sf.PossibleEffects = false, 1
			sf.Attempts[0] = notifier.AttemptView{Fence: 1, Outcome: "rejected", Reason: notifier.ReasonBadContent}
		}, []string{"after unknown or rejected"}},
		"send-first resent with another id": {func(_ *audit, _, sf *loggedDelivery) {
			sf.requests[1].EffectKey = "other"
		}, []string{"same id"}},
		"send-first resent with other content": {func(_ *audit, _, sf *loggedDelivery) {
			sf.requests[1].BodyHash = "other"
		}, []string{"same id"}},
		"one attempt, two requests": {func(_ *audit, _, sf *loggedDelivery) {
			sf.requests = append(sf.requests, sf.requests[0])
			sf.PossibleEffects = 3
		}, []string{"one request per attempt"}},
		"a request without an attempt": {func(_ *audit, cf, _ *loggedDelivery) {
			cf.requests[0].Fence = 7
		}, []string{"an attempt in the ledger", "accepted by the provider"}},
		"a request without a delivery": {func(j *audit, _, _ *loggedDelivery) {
			j.strays = []string{"apns: unknown"}
		}, []string{"an attempt in the ledger"}},
		"sent, and the effect is another attempt's": {func(_ *audit, _, sf *loggedDelivery) {
			sf.requests[1].TookEffect = false
		}, []string{"accepted by the provider"}},
		"sent according to a lookup": {func(_ *audit, _, sf *loggedDelivery) {
			sf.requests = sf.requests[:1]
			sf.Attempts[1].Late = true
		}, nil},
		"sent according to a lookup, without a request": {func(_ *audit, _, sf *loggedDelivery) {
			sf.requests, sf.Attempts[1].Late = nil, true
		}, []string{"send_first: at least one", "accepted by the provider"}},
		"more effects than are called possible": {func(_ *audit, _, sf *loggedDelivery) {
			sf.PossibleEffects = 1
		}, []string{"possible_effects"}},
		"not ended": {func(_ *audit, cf, _ *loggedDelivery) {
			cf.State = notifier.StateSending
		}, []string{"final state"}},
		"more accepted than the client sent": {func(j *audit, _, _ *loggedDelivery) {
			j.counted.accepted = 3
		}, []string{"counts agree"}},
		"an uncounted replay": {func(j *audit, _, _ *loggedDelivery) {
			j.made.repeats = 3
		}, []string{"counts agree"}},
		"a failed assertion": {func(j *audit, _, _ *loggedDelivery) {
			j.counted.failedAssertions = 1
		}, []string{"counts agree"}},
		"an unexpected scene result": {func(j *audit, _, _ *loggedDelivery) {
			j.unexpected = []string{"it was otherwise"}
		}, []string{"expected result"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := validAudit()
			test.corrupt(j, j.all[0], j.all[1])
			var violations []string
			for _, r := range j.runChecks() {
				if len(r.violations) > 0 {
					violations = append(violations, r.rule)
				}
			}
			if len(violations) != len(test.want) {
				t.Fatalf("got broken %q, want %q", violations, test.want)
			}
			for i, part := range test.want {
				if !strings.Contains(violations[i], part) {
					t.Errorf("got broken %q, want %q", violations, test.want)
				}
			}
		})
	}
}

func TestWrapText(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][]string{
		"short":                      {"short"},
		"ten columns and more":       {"ten", "  columns", "  and more"},
		"apns    #1  sent":           {"apns    #1", "  sent"},
		"→ ä ö ü ß":                  {"→ ä ö ü ß"},
		"ééééé ééééé":                {"ééééé", "  ééééé"},
		"averyveryverylongword fits": {"averyveryverylongword fits"},
	} {
		if diff := cmp.Diff(want, wrapText(text, 10)); diff != "" {
			t.Errorf("%q: -want +got\n%s", text, diff)
		}
	}
}
