package reach_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// awaitingHop returns a first hop with await_receipt, and with receipts of the given states, oldest first.
func awaitingHop(state notifier.State, receipts ...notifier.State) notifier.DeliveryState {
	d := notifier.DeliveryState{Hop: 1, AwaitReceipt: true, State: state, PossibleEffects: 1}
	for i, s := range receipts {
		d.Receipts = append(d.Receipts, notifier.ReceiptView{At: time.Unix(int64(60*i), 0), State: s})
	}
	return d
}

func TestAwaitReceipt_Rules(t *testing.T) {
	t.Parallel()
	resolved := awaitingHop("sent")
	resolved.Acts = []notifier.ActView{{Act: notifier.ActSent}}
	for name, tc := range map[string]struct {
		hop                             notifier.DeliveryState
		lacks, confirmed, blocksRedrive bool
	}{
		"sent without the flag":     {hop: notifier.DeliveryState{Hop: 1, State: "sent"}, confirmed: true, blocksRedrive: true},
		"no receipt":                {hop: awaitingHop("sent"), lacks: true},
		"sent receipt":              {hop: awaitingHop("sent", "sent"), lacks: true},
		"sent receipt after expiry": {hop: awaitingHop("expired", "sent"), lacks: true},
		"sent receipt in flight":    {hop: awaitingHop("sending", "sent"), lacks: true, blocksRedrive: true},
		"delivered receipt":         {hop: awaitingHop("delivered", "delivered", "sent"), confirmed: true, blocksRedrive: true},
		"delivered in flight":       {hop: awaitingHop("sending", "delivered"), confirmed: true, blocksRedrive: true},
		"failure receipt":           {hop: awaitingHop("rejected", "rejected")},
		"bounce after the delivery": {hop: awaitingHop("rejected", "delivered", "rejected")},
		"unknown":                   {hop: awaitingHop("unknown")},
		"resolved as sent":          {hop: resolved, confirmed: true, blocksRedrive: true},
	} {
		all := []notifier.DeliveryState{tc.hop, {Hop: 2, State: "pending"}}
		superseded := reach.Superseded(notifier.OrderSendFirst, all, 1)
		all[1].State = "dead"
		blocked := reach.CheckRedrive(notifier.OrderSendFirst, all, 1, true) != nil
		got := [...]bool{reach.LacksReceipt(&tc.hop), reach.Confirmed(&tc.hop), superseded, blocked}
		if want := [...]bool{tc.lacks, tc.confirmed, tc.confirmed, tc.blocksRedrive}; got != want {
			t.Errorf("%s: lacks a receipt, is confirmed, supersedes the fallback, blocks its bulk redrive: got %v, want %v", name, got, want)
		}
	}
}

func TestAwaitReceipt_Reports(t *testing.T) {
	t.Parallel()
	all := []notifier.DeliveryState{awaitingHop("sent"), {ID: notifier.DeliveryID{Ordinal: 1}, Hop: 2, State: "sent", PossibleEffects: 1}}
	got := [][]notifier.Possibility{reach.Possibilities(all, 0), reach.Possibilities(all, 1)}
	if diff := cmp.Diff([][]notifier.Possibility{nil, {notifier.PossiblyDuplicated}}, got); diff != "" {
		t.Errorf("possibilities (-want +got):\n%s", diff)
	}
}

func TestDescribeHop_AwaitReceipt(t *testing.T) {
	t.Parallel()
	type hops = []notifier.DeliveryState
	var (
		waiting = notifier.DeliveryState{State: "pending", Reason: "next_channel"}
		gaveUp  = notifier.DeliveryState{State: "suppressed", Reason: "gave_up"}
		sent    = notifier.DeliveryState{State: "sent"}
	)
	failed := awaitingHop("rejected", "sent", "rejected")
	failed.Reason = "refused"
	for name, tc := range map[string]struct {
		hops hops
		want []string
	}{
		"not sent yet": {hops{awaitingHop("sending"), waiting}, []string{"step 1 of 2", "step 2 of 2: waiting for the outcome of step 1"}},
		"waiting":      {hops{awaitingHop("sent"), waiting}, []string{"step 1 of 2", "step 2 of 2: waiting for a receipt that reports step 1 as delivered"}},
		"delivered":    {hops{awaitingHop("delivered", "delivered"), gaveUp}, []string{"step 1 of 2", "step 2 of 2: not needed, because step 1 was sent"}},
		"silence": {hops{awaitingHop("sent"), sent, gaveUp}, []string{
			"step 1 of 3: no receipt reported it as delivered within give_up_after, so the route moved on", "step 2 of 3", "step 3 of 3: not needed, because step 2 was sent"}},
		"failure receipt": {hops{failed, sent, gaveUp}, []string{
			"step 1 of 3: ended rejected (refused), so the route moved on", "step 2 of 3", "step 3 of 3: not needed, because step 2 was sent"}},
		"late receipt":              {hops{awaitingHop("delivered", "delivered"), sent}, []string{"step 1 of 2: confirmed only after the route had moved on", "step 2 of 2"}},
		"bounce after the delivery": {hops{awaitingHop("rejected", "delivered", "rejected"), gaveUp}, []string{"step 1 of 2", "step 2 of 2: not needed, because step 1 was sent"}},
	} {
		n := &notifier.Notification{Order: notifier.OrderSendFirst, Deliveries: tc.hops}
		for i := range n.Deliveries {
			n.Deliveries[i].Hop = i + 1
		}
		var got []string
		for i := range n.Deliveries {
			got = append(got, reach.DescribeHop(n, &n.Deliveries[i]))
		}
		if diff := cmp.Diff(tc.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
