package sms_test

import (
	"net/url"
	"testing"
)

func TestReceipts_Replies(t *testing.T) {
	t.Parallel()
	const callback, from = "https://notify.example.com/v1/receipts/sms.main", "+15555550100"
	r := newReceiver(t)
	for _, tc := range []struct{ from, sid, optOutType, body, want string }{
		{from, "SM1", "", " Stop\n", "out"},
		{from, "SM1", "", "optout", "out"},
		{from, "SM1", "STOP", "ARRET", "out"},
		{from, "SM1", "", "unstop", "in"},
		{from, "SM1", "START", "yes", "in"},
		{from, "SM1", "", "yes", ""},
		{from, "SM1", "", "please stop by", ""},
		{from, "SM1", "HELP", "stop", ""},
		{"", "SM1", "", "stop", "error"},
		{from, "", "", "start", "error"},
	} {
		form := url.Values{"SmsStatus": {"received"}, "From": {tc.from}, "MessageSid": {tc.sid}, "OptOutType": {tc.optOutType}, "Body": {tc.body}}
		receipts, err := r.Receipts(callback, signCallback(callback, form), []byte(form.Encode()))
		got := ""
		switch {
		case err != nil:
			got = "error"
		case len(receipts) == 0:
		case receipts[0].Address != from || receipts[0].ProviderID != tc.sid || receipts[0].OptOut == receipts[0].OptIn:
			got = "malformed"
		case receipts[0].OptOut:
			got = "out"
		default:
			got = "in"
		}
		if got != tc.want {
			t.Errorf("%+v: got %+v, %v", tc, receipts, err)
		}
		if _, err := r.Receipts(callback, nil, []byte(form.Encode())); err == nil {
			t.Errorf("%+v: accepted without a signature", tc)
		}
	}
}
