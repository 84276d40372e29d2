package convert

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func newRow(tenant, by, cause, typ, evidence string) Row {
	s := notifier.Suppression{Tenant: tenant, Address: notifier.Address{Value: "+15555550100"}, Channel: notifier.ChannelSMS, By: by,
		Cause: notifier.SuppressionCause(cause), Type: typ, Evidence: evidence, Since: time.Unix(1, 0), At: time.Unix(2, 0)}
	return Row{Suppression: s, StoredSubject: s.Subject()}
}

func TestSuppressions_Records(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		cause, typ, evidence string
		want                 ledger.Consent
	}{
		{"opt_out", ", via account main", "replied STOP", ledger.Consent{Account: "main", Status: "replied STOP"}},
		{"opt_out", ", via account main", "replied STOP (sender +15005550006)", ledger.Consent{Account: "main", Sender: "+15005550006", Status: "replied STOP"}},
		{"opt_out_except_codes", ", via account a", "replied OPTOUT (sender 72345) (codes exempt)", ledger.Consent{Account: "a", Sender: "72345", Status: "replied OPTOUT"}},
		{"opt_out_of_backups", ", via account main", "replied END", ledger.Consent{Account: "main", Status: "replied END"}},
		{"opt_out", ", via account main, list news, list 2", "Subscription", ledger.Consent{Account: "main", List: "news, list 2", Status: "Subscription"}},
		{"opt_in", ", via account main", "", ledger.Consent{Account: "main"}},
		{"opt_in", ", via account ses, list news (topic tips)", "shop", ledger.Consent{Account: "ses", List: "news", Topic: "tips", Tenant: "shop"}},
	} {
		row := newRow("", "(choice)", tc.cause, tc.typ, tc.evidence)
		want := tc.want
		want.Kind = ledger.ConsentKind(tc.cause)
		want.Channel = row.Channel
		want.Address = row.Address.Value
		want.ChosenAt = row.Since
		want.StoredAt = row.At
		changed, consents := Suppressions([]Row{row})
		if diff := cmp.Diff([]ledger.Consent{want}, consents); diff != "" || len(changed) > 0 {
			t.Errorf("%q, %q: got %d changed suppressions, and the consents (-want +got):\n%s", tc.typ, tc.evidence, len(changed), diff)
		}
	}
}

func TestSuppressions_Origins(t *testing.T) {
	t.Parallel()
	type origin = notifier.SuppressionOrigin
	id, other := notifier.DeliveryID{Notification: notifier.ID{1}, Ordinal: 2}, notifier.DeliveryID{Notification: notifier.ID{3}}
	dlv := id.String()
	for _, tc := range []struct {
		by, cause, evidence string
		want                origin
	}{
		{"provider", "stop", "replied STOP (sender 72345); " + dlv + ", via account main", origin{Delivery: id, Account: "main", Sender: "72345"}},
		{"provider", "stop", "replied STOP (codes exempt); " + dlv + ", via account main", origin{Delivery: id, Account: "main", SparesCodes: true}},
		{"provider", "stop", "400 21610; " + dlv + ", attempt 1 (sender 72345), via account main", origin{Delivery: id, Account: "main", Sender: "72345", Refusal: true}},
		{"provider", "stop", "failed 21610; " + dlv + ", by receipt", origin{Delivery: id, Refusal: true}},
		{"provider", "stop", "replied STOP; " + dlv, origin{Delivery: id}},
		{"provider", "unsubscribe", "Subscription (topic tips); " + dlv + ", via account ses, list news", origin{Delivery: id, Account: "ses", List: "news", Topic: "tips"}},
		{"provider", "invalid_address", "550 see " + other.String() + "; " + dlv + ", attempt 1", origin{Delivery: id}},
		{"provider", "invalid_address", "550 (codes exempt), via account main; " + dlv + ", by receipt", origin{Delivery: id}},
		{"provider", "complaint", "dlv_1", origin{}},
		{"recipient", "unsubscribe", "the link in " + dlv + ", by one-click POST", origin{Delivery: id}},
		{"on-call", "stop", "replied STOP (codes exempt); " + dlv + ", via account main", origin{}},
		{"on-call", "stop", "400 21610; " + dlv + ", attempt 1", origin{}},
		{"(choice)", "stop", "an API key with that name", origin{}},
	} {
		changed, consents := Suppressions([]Row{newRow("shop", tc.by, tc.cause, "offer", tc.evidence)})
		var got origin
		if len(changed) > 0 {
			got = changed[0].Origin
		}
		if got != tc.want || len(consents) > 0 {
			t.Errorf("%q by %s: got %+v and %d consents, want %+v and none", tc.evidence, tc.by, got, len(consents), tc.want)
		}
	}
}

func TestSuppressions_FormerKey(t *testing.T) {
	t.Parallel()
	current := newRow("shop", "on-call", "operator", "", "")
	former := current
	former.StoredSubject = notifier.Child("shop", "address", "+1 (555) 555-0100")
	if changed, _ := Suppressions([]Row{current, former}); len(changed) != 1 {
		t.Errorf("got %d changed suppressions, want only the one under a former key", len(changed))
	}
}
