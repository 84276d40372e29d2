package crash

import (
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// The crash tests rely on e2e.CheckLog, so it must detect every kind of violation.
func TestCheckLog_FindsEveryBreach(t *testing.T) {
	t.Parallel()
	const cf, sf = notifier.OrderClaimFirst, notifier.OrderSendFirst
	id := notifier.DeliveryID{Notification: notifier.ID{1}}
	sent := notifier.AttemptView{Fence: 1, Outcome: "sent"}
	sentLater := notifier.AttemptView{Fence: 2, Outcome: "sent"}
	lapsed := notifier.AttemptView{Fence: 1, Outcome: "unknown", Reason: notifier.ReasonLeaseLapsed}
	unsent := notifier.AttemptView{Fence: 1, Outcome: "not_sent", Reason: notifier.ReasonLeaseLapsed}
	lost := notifier.AttemptView{Fence: 1, Outcome: "unknown", Reason: notifier.ReasonWorkerLost}
	for _, tc := range []struct {
		name     string
		order    notifier.Order
		state    notifier.State
		possible int
		attempts []notifier.AttemptView
		fences   []int64 // of the requests in the log
		want     []string
	}{
		{"sent once", cf, notifier.StateSent, 1, []notifier.AttemptView{unsent, sentLater}, []int64{2}, nil},
		{"sent twice with a cause", sf, notifier.StateSent, 2, []notifier.AttemptView{lapsed, sentLater}, []int64{1, 2}, nil},
		{"unknown, arrived", cf, notifier.StateUnknown, 1, []notifier.AttemptView{lost}, []int64{1}, nil},
		{"unknown, never sent", cf, notifier.StateUnknown, 1, []notifier.AttemptView{lost}, nil, nil},
		{"capped", cf, notifier.StateSuppressed, 0, nil, nil, nil},
		{"one fence twice", sf, notifier.StateSent, 2, []notifier.AttemptView{sent}, []int64{1, 1}, []string{"J1", "J7"}},
		{"a second effect", cf, notifier.StateSent, 2, []notifier.AttemptView{lapsed, sentLater}, []int64{1, 2}, []string{"J2", "J3", "J7"}},
		{"sent without a permit", cf, notifier.StateSent, 2, []notifier.AttemptView{unsent, sentLater}, []int64{1, 2}, []string{"J2", "J3", "J7"}},
		{"sent, and nothing arrived", sf, notifier.StateSent, 1, []notifier.AttemptView{sent}, nil, []string{"J4"}},
		{"more effects than shown", sf, notifier.StateSent, 1, []notifier.AttemptView{lapsed, sentLater}, []int64{1, 2}, []string{"J4"}},
		{"capped, and it arrived", cf, notifier.StateSuppressed, 0, []notifier.AttemptView{unsent}, []int64{1}, []string{"J3", "J4", "J7"}},
		{"a repeat without a cause", sf, notifier.StateSent, 2, []notifier.AttemptView{sent, sentLater}, []int64{1, 2}, []string{"J5", "J7"}},
		{"a request without an attempt", sf, notifier.StateSent, 2, []notifier.AttemptView{sent}, []int64{1, 3}, []string{"J5", "J6", "J7"}},
		{"still under way", sf, notifier.StateSending, 1, []notifier.AttemptView{lapsed}, []int64{1}, []string{"rest"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			n := notifier.Notification{Order: tc.order, Deliveries: []notifier.DeliveryState{{
				ID: id, State: tc.state, PossibleEffects: tc.possible, Attempts: tc.attempts}}}
			var entries []simulate.Entry
			for _, fence := range tc.fences {
				entries = append(entries, simulate.Entry{Delivery: id.String(), Fence: fence, TookEffect: true, MayTakeEffect: true})
			}
			var got []string
			for _, b := range e2e.CheckLog(entries, []notifier.Notification{n}) {
				if !slices.Contains(got, b.Rule) {
					got = append(got, b.Rule)
				}
			}
			if slices.Sort(got); !slices.Equal(got, tc.want) {
				t.Errorf("found %v, want %v", got, tc.want)
			}
		})
	}
	stray := []simulate.Entry{{Delivery: "dlv_stray", Fence: 1, TookEffect: true, MayTakeEffect: true}}
	if got := e2e.CheckLog(stray, nil); len(got) != 1 || got[0].Rule != "J6" {
		t.Errorf("a request of an unknown delivery: found %v, want J6", got)
	}
}

// Under send_first, a transient rejection is retried and has no effect. Under claim_first, it counts as the
// only allowed request.
func TestCheckLog_Refusals(t *testing.T) {
	t.Parallel()
	const cf, sf = notifier.OrderClaimFirst, notifier.OrderSendFirst
	id := notifier.DeliveryID{Notification: notifier.ID{1}}
	refused, sent, tooBig := "rejected refused", "sent ", "rejected bad_content"
	for _, tc := range []struct {
		name     string
		order    notifier.Order
		state    notifier.State
		possible int
		attempts []string // outcome and reason, by fence
		effects  []bool   // whether each attempt's request took effect
		want     []string
	}{
		{"refused, then sent", sf, notifier.StateSent, 1, []string{refused, sent}, []bool{false, true}, nil},
		{"refused until the attempts were used up", sf, notifier.StateDead, 0, []string{refused, refused, refused}, []bool{false, false, false}, nil},
		{"refused, then expired", sf, notifier.StateExpired, 0, []string{refused}, []bool{false}, nil},
		{"refused for good at last", sf, notifier.StateRejected, 0, []string{refused, refused}, []bool{false, false}, nil},
		{"refused, and it arrived", sf, notifier.StateDead, 0, []string{refused}, []bool{true}, []string{"J4"}},
		{"sent again after bad content", sf, notifier.StateSent, 1, []string{tooBig, sent}, []bool{false, true}, []string{"J5", "J7"}},
		{"the one request was refused", cf, notifier.StateRejected, 0, []string{refused}, []bool{false}, nil},
		{"refused, then sent all the same", cf, notifier.StateSent, 1, []string{refused, sent}, []bool{false, true}, []string{"J2", "J3", "J7"}},
		{"refused, then expired all the same", cf, notifier.StateExpired, 0, []string{refused}, []bool{false}, []string{"J4", "J7"}},
	} {
		d := notifier.DeliveryState{ID: id, State: tc.state, PossibleEffects: tc.possible}
		var entries []simulate.Entry
		for i, a := range tc.attempts {
			outcome, reason, _ := strings.Cut(a, " ")
			d.Attempts = append(d.Attempts, notifier.AttemptView{Fence: int64(i + 1), Outcome: outcome, Reason: notifier.Reason(reason)})
			entries = append(entries, simulate.Entry{Delivery: id.String(), Fence: int64(i + 1), TookEffect: tc.effects[i], MayTakeEffect: true})
		}
		var got []string
		for _, b := range e2e.CheckLog(entries, []notifier.Notification{{Order: tc.order, Deliveries: []notifier.DeliveryState{d}}}) {
			got = append(got, b.Rule)
		}
		slices.Sort(got)
		if got = slices.Compact(got); !slices.Equal(got, tc.want) {
			t.Errorf("%s: found %v, want %v", tc.name, got, tc.want)
		}
	}
}
