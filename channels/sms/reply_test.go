package sms_test

import (
	"net/url"
	"testing"

	"github.com/notifier/notifier/channels/sms"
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

func TestReceipts_ReplyWordsAndSenders(t *testing.T) {
	t.Parallel()
	const callback, from, own = "https://notify.example.com/v1/receipts/sms.main", "+15555550100", "+15005550006"
	const service, otherService = "MG00000000000000000000000000000001", "MG00000000000000000000000000000002"
	for _, tc := range []struct{ sender, to, service, optOutType, body, want string }{
		{own, own, "", "", "Stop", "all"},
		{own, own, "", "", "Opt out", "except codes"},
		{own, own, "", "", "“Stop.”", "except codes"},
		{own, own, "", "", "opt-out!", "except codes"},
		{own, own, "", "", "stop 2", ""},
		{own, own, "", "", "Start!", "start"},
		{own, own, "", "", "Cancel", "all"},
		{own, own, service, "", "Cancel", "backups"},
		{service, own, service, "", "quit", "backups"},
		{service, own, service, "STOP", "Cancel", "all"},
		{service, own, service, "", "Stop", "all"},
		{service, "rcs:shop_agent", service, "START", "Start", "start"},
		{service, own, otherService, "", "Stop", "other sender " + own + otherService},
		{own, "+15005550007", "", "", "Start", "other sender +15005550007"},
		{"12345", "12345", "", "", "Stop", "all"},
		{"Shop", own, "", "", "Stop", "all"},
	} {
		form := url.Values{"SmsStatus": {"received"}, "From": {from}, "To": {tc.to}, "MessageSid": {"SM1"}, "MessagingServiceSid": {tc.service},
			"OptOutType": {tc.optOutType}, "Body": {tc.body}}
		if tc.to == "rcs:shop_agent" {
			form.Set("From", "rcs:"+from)
		}
		s := openWithConfig(t, sms.Config{Provider: "twilio", AccountSID: receiptSID, AuthToken: receiptToken, From: tc.sender})
		receipts, err := s.Receipts(callback, signCallback(callback, form), []byte(form.Encode()))
		got := "all"
		switch {
		case len(receipts) == 0 || receipts[0].Address != from:
			got = ""
		case receipts[0].OtherNumber+receipts[0].OtherService != "":
			got = "other sender " + receipts[0].OtherNumber + receipts[0].OtherService
		case receipts[0].OptIn:
			got = "start"
		case receipts[0].BackupsOnly:
			got = "backups"
		case receipts[0].SparesCodes:
			got = "except codes"
		}
		if got != tc.want || err != nil {
			t.Errorf("%+v: got %+v, %v", tc, receipts, err)
		}
	}
}
