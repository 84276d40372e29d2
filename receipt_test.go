package notifier_test

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestApplyReceipts(t *testing.T) {
	t.Parallel()
	const (
		sent, delivered, rejected, unknown = notifier.StateSent, notifier.StateDelivered, notifier.StateRejected, notifier.StateUnknown
		refused                            = notifier.ReasonRefused
	)
	at := func(second int, message string, s notifier.State, r notifier.Reason) notifier.ReceiptView {
		return notifier.ReceiptView{At: time.Unix(int64(second), 0), State: s, Reason: r, ProviderID: message}
	}
	for name, tc := range map[string]struct {
		state    notifier.State
		message  string
		receipts []notifier.ReceiptView
		want     notifier.State
		reason   notifier.Reason
	}{
		"no receipt":                          {unknown, "", nil, unknown, notifier.ReasonReplyLost},
		"unknown, taken":                      {unknown, "", []notifier.ReceiptView{at(1, "a", sent, "")}, sent, ""},
		"unknown, delivered":                  {unknown, "", []notifier.ReceiptView{at(1, "a", sent, ""), at(2, "a", delivered, "")}, delivered, ""},
		"unknown, refused":                    {unknown, "", []notifier.ReceiptView{at(1, "a", rejected, refused)}, rejected, refused},
		"sent, delivered":                     {sent, "a", []notifier.ReceiptView{at(1, "a", delivered, "")}, delivered, ""},
		"sent, refused":                       {sent, "a", []notifier.ReceiptView{at(1, "a", rejected, refused)}, rejected, refused},
		"delivered, then a late sent":         {sent, "a", []notifier.ReceiptView{at(1, "a", delivered, ""), at(2, "a", sent, "")}, delivered, ""},
		"refused, then a late sent":           {sent, "a", []notifier.ReceiptView{at(1, "a", rejected, refused), at(2, "a", sent, "")}, rejected, refused},
		"a bounce after a delivery":           {sent, "q", []notifier.ReceiptView{at(1, "", delivered, ""), at(2, "", rejected, refused)}, rejected, refused},
		"that bounce, heard of first":         {sent, "q", []notifier.ReceiptView{at(2, "", rejected, refused), at(1, "", delivered, "")}, rejected, refused},
		"two messages, one arrived":           {sent, "b", []notifier.ReceiptView{at(1, "a", delivered, ""), at(2, "b", rejected, refused)}, delivered, ""},
		"two messages, the later not told of": {sent, "b", []notifier.ReceiptView{at(1, "a", rejected, refused)}, sent, ""},
		"two messages, none arrived": {sent, "b", []notifier.ReceiptView{at(1, "a", rejected, notifier.ReasonInvalidAddress), at(2, "b", rejected, refused)},
			rejected, refused},
		"hard bounce, then delivered": {sent, "a", []notifier.ReceiptView{at(1, "a", rejected, notifier.ReasonInvalidAddress), at(9, "a", delivered, "")},
			rejected, notifier.ReasonInvalidAddress},
		"hard bounce of another copy": {sent, "b", []notifier.ReceiptView{at(1, "a", rejected, notifier.ReasonInvalidAddress), at(9, "b", delivered, "")},
			delivered, ""},
		"bounce time in whole seconds": {sent, "a", []notifier.ReceiptView{at(1, "a", rejected, refused), {At: time.Unix(1, 250e6), State: delivered, ProviderID: "a"}},
			rejected, refused},
		"bounce without an ID": {sent, "a", []notifier.ReceiptView{at(1, "a", delivered, ""), at(2, "", rejected, refused), at(3, "a", sent, "")}, rejected, refused},
		"equal times":          {sent, "a", []notifier.ReceiptView{at(1, "a", rejected, refused), at(1, "a", delivered, "")}, rejected, refused},
		"looked up, refused":   {sent, "", []notifier.ReceiptView{at(1, "a", rejected, refused)}, rejected, refused},
		"dead stays dead":      {notifier.StateDead, "", []notifier.ReceiptView{at(1, "a", delivered, "")}, notifier.StateDead, notifier.ReasonReplyLost},
		"expired stays as was": {notifier.StateExpired, "", []notifier.ReceiptView{at(1, "a", sent, "")}, notifier.StateExpired, notifier.ReasonReplyLost},
	} {
		if state, reason := notifier.ApplyReceipts(tc.state, notifier.ReasonReplyLost, tc.message, tc.receipts); state != tc.want || reason != tc.reason {
			t.Errorf("%s: got %s %q, want %s %q", name, state, reason, tc.want, tc.reason)
		}
	}
}

func TestApplyReceipts_IgnoresOverriddenReceipts(t *testing.T) {
	t.Parallel()
	failed := notifier.ReceiptView{At: time.Unix(2, 0), State: notifier.StateRejected, Overridden: true}
	delivered := notifier.ReceiptView{At: time.Unix(1, 0), State: notifier.StateDelivered}
	receipts := []notifier.ReceiptView{failed, delivered}
	if got, _ := notifier.ApplyReceipts(notifier.StateUnknown, "", "", receipts); got != notifier.StateDelivered {
		t.Errorf("got %s, want delivered", got)
	}
	if receipts[0] != failed || receipts[1] != delivered {
		t.Errorf("Settle changed its argument to %+v", receipts)
	}
	if got, _ := notifier.ApplyReceipts(notifier.StateSent, "", "", receipts[:1]); got != notifier.StateSent {
		t.Errorf("with only an overridden receipt: got %s, want sent", got)
	}
}
