package feed

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestNumber_WhichChangesBecomeEvents(t *testing.T) {
	t.Parallel()
	var (
		sent       = Result{State: notifier.StateSent}
		delivered  = Result{State: notifier.StateDelivered}
		complained = Result{State: notifier.StateDelivered, Complaint: true}
		unknown    = Result{State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost}
		bounced    = Result{State: notifier.StateRejected, Reason: notifier.ReasonRefused}
		noEvent    = Result{}
	)
	receipt := func(r Result) []ledger.EvidenceSummary {
		kind := ledger.ReceiptKind(&notifier.Receipt{State: r.State, Complaint: r.Complaint})
		return []ledger.EvidenceSummary{{Kind: kind, Reason: r.Reason, Owner: ledger.Owner("").Via("")}} // from the delivery's own account
	}
	viaBackup := ledger.Owner("node").Via("backup")
	for _, c := range []struct {
		name   string
		change Change
		want   Result
	}{
		{"outcome", Change{Result: sent}, sent},
		{"receipt before the first event", Change{Result: sent, Evidence: receipt(delivered)}, delivered},
		{"bounce", Change{Result: sent, Evidence: receipt(bounced), Previous: sent}, bounced},
		{"receipt that changes nothing", Change{Result: sent, Evidence: receipt(sent), Previous: sent}, noEvent},
		{"complaint about a delivered message", Change{Result: sent, Evidence: receipt(complained), Previous: delivered}, complained},
		{"repeated complaint", Change{Result: sent, Evidence: receipt(complained), Previous: complained}, noEvent},
		{"lookup", Change{Result: unknown, Evidence: []ledger.EvidenceSummary{{Kind: ledger.EvidenceLookup, Outcome: notifier.OutcomeSent}}, Previous: unknown}, sent},
		{"unsubscribe", Change{Result: sent, Previous: sent, Unsubscribed: true}, sent},
		{"bounce of one copy while the backup sent another", Change{Result: sent, Evidence: receipt(bounced), Previous: sent, Caller: viaBackup, Called: true}, noEvent},
		{"bounce while the backup's attempt is unconfirmed", Change{Result: sent, Evidence: receipt(bounced), Previous: sent, Caller: viaBackup}, bounced},
	} {
		events, heads := Number([]Change{c.change})
		got := noEvent
		if len(events) > 0 {
			got = events[0].Result
		}
		if got != c.want || len(heads) != len(events) {
			t.Errorf("%s: got %+v and the heads %v, want %+v", c.name, got, heads, c.want)
		}
	}
}

func TestNumber_SequencesAndAccounts(t *testing.T) {
	t.Parallel()
	sent := Result{State: notifier.StateSent}
	events, heads := Number([]Change{
		{Tenant: "shop", Head: 7, Account: "main", Result: sent, Caller: "node"},
		{Tenant: "bank", Head: 0, Account: "main", Result: sent, Caller: ledger.Owner("node").Via("backup")},
		{Tenant: "shop", Head: 7, Account: "main", Result: sent, Previous: sent},
		{Tenant: "shop", Head: 7, Account: "main", Result: sent},
	})
	var got []string
	tags := map[int64]bool{}
	for _, e := range events {
		got = append(got, fmt.Sprint(e.Tenant, " ", e.Position.Sequence, " ", e.Account))
		tags[e.Position.Tag] = true
	}
	if diff := cmp.Diff([]string{"shop 8 main", "bank 1 backup", "shop 9 main"}, got); diff != "" {
		t.Errorf("events (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(map[string]int64{"shop": 9, "bank": 1}, heads); diff != "" {
		t.Errorf("heads (-want +got):\n%s", diff)
	}
	if len(tags) != len(events) {
		t.Errorf("got the tags %v, want a different one for each event", tags)
	}
}

func TestUnsubscribes(t *testing.T) {
	t.Parallel()
	first := notifier.DeliveryID{Notification: notifier.ID{1}}
	second := notifier.DeliveryID{Notification: notifier.ID{1}, Ordinal: 1}
	clicked := time.Unix(100, 0)
	click := Change{Delivery: first, Tenant: "shop", At: clicked}
	stored := Change{Delivery: first, Tenant: "shop", Account: "main", At: time.Unix(1, 0), Result: Result{State: notifier.StateSent}}
	ofStored := Change{Delivery: first, Tenant: "shop", Account: "main", At: clicked, Result: stored.Result, Unsubscribed: true}
	ofDeleted := Change{Delivery: first, Tenant: "shop", Channel: notifier.ChannelEmail, At: clicked, Result: Result{State: notifier.StateDelivered}, Unsubscribed: true}
	for _, c := range []struct {
		name                    string
		pending, finished, want []Change
	}{
		{"stored delivery", []Change{click}, []Change{stored}, []Change{ofStored}},
		{"delivery past retention", []Change{click}, []Change{{Delivery: second}}, []Change{ofDeleted}},
		{"two clicks", []Change{click, click}, []Change{stored}, []Change{ofStored}},
	} {
		if diff := cmp.Diff(c.want, Unsubscribes(c.pending, c.finished)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.name, diff)
		}
	}
}
