package mailevent

import (
	"testing"
	"time"
)

func TestParse_OptOuts(t *testing.T) {
	t.Parallel()
	const at = `"2023-11-14T22:13:20Z"`
	common := map[Provider]string{
		SES:      `"eventType":"Subscription","mail":{"timestamp":"2023-01-01T00:00:00Z","destination":["a@example.com"]}`,
		SendGrid: `"email":"a@example.com","timestamp":1700000000`,
		Mailgun:  `"id":"e1","recipient":"a@example.com","timestamp":1700000000`,
		Postmark: `"RecordType":"SubscriptionChange","MessageID":null,"MessageStream":"news","Recipient":"a@example.com","ChangedAt":` + at,
	}
	ses := func(before, after string) string {
		return `"subscription":{"contactList":"news","timestamp":` + at + `,"oldTopicPreferences":{` + before + `},"newTopicPreferences":{` + after + `}}`
	}
	topics := func(a, b string) string {
		return `"topicSubscriptionStatus":[{"topicName":"a","subscriptionStatus":"` + a + `"},{"topicName":"b","subscriptionStatus":"` + b + `"}]`
	}
	const all = `"unsubscribeAll":true`
	for fields, want := range map[string]string{
		ses(topics("OptOut", "OptIn"), topics("OptOut", "OptOut")):       "out(b)",
		ses("", topics("OptOut", "OptOut")):                              "out(a b)",
		ses("", all+","+topics("OptOut", "OptIn")):                       "out()",
		ses(topics("OptOut", "OptOut"), topics("OptOut", "OptIn")):       "in(b)",
		ses(topics("OptOut", "OptIn"), topics("OptIn", "OptOut")):        "out(b)in(a)",
		ses(topics("OptOut", "OptIn"), all+","+topics("OptIn", "OptIn")): "out()",
		ses(all, topics("OptOut", "OptIn")):                              "in(b)",
		ses(all, topics("OptIn", "OptIn")):                               "in()",
		ses(all, topics("OptOut", "OptOut")):                             "",
	} {
		events, err := Parse(SES, []byte("{"+common[SES]+","+fields+"}"))
		got := ""
		for _, e := range events {
			if e.OptOut {
				got += "out(" + e.Groups + ")"
			}
			if e.OptIn {
				got += "in(" + e.Groups + ")"
			}
		}
		if got != want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", fields, got, err, want)
		}
	}
	for _, tc := range []struct {
		provider Provider
		fields   string
		out, in  bool
		list     string
	}{
		{SES, ses("", all), true, false, "news"},
		{SES, ses(topics("OptOut", "OptIn"), topics("OptOut", "OptOut")), true, false, "news"},
		{SES, ses(topics("OptOut", "OptOut"), topics("OptOut", "OptIn")), false, true, "news"},
		{SES, ses(all, topics("OptOut", "OptIn")), false, true, "news"},
		{SES, ses(all, topics("OptIn", "OptIn")), false, true, "news"},
		{SendGrid, `"event":"unsubscribe"`, true, false, ""},
		{SendGrid, `"event":"group_unsubscribe","asm_group_id":10`, true, false, "10"},
		{SendGrid, `"event":"group_resubscribe","asm_group_id":"10"`, false, true, "10"},
		{Mailgun, `"event":"unsubscribed"`, true, false, ""},
		{Postmark, `"SuppressSending":true,"Origin":"Recipient","SuppressionReason":"ManualSuppression"`, true, false, "news"},
		{Postmark, `"SuppressSending":true,"Origin":"Customer","SuppressionReason":"ManualSuppression"`, false, false, "news"},
		{Postmark, `"SuppressSending":true,"Origin":"Recipient","SuppressionReason":"HardBounce"`, false, false, "news"},
		{Postmark, `"SuppressSending":false,"Origin":"Recipient","SuppressionReason":null`, false, true, "news"},
		{Postmark, `"Origin":"Recipient"`, false, false, "news"},
	} {
		events, err := Parse(tc.provider, []byte("{"+common[tc.provider]+","+tc.fields+"}"))
		if err != nil || len(events) != 1 {
			t.Fatalf("%s %s: got %+v, %v", tc.provider, tc.fields, events, err)
		}
		if e := events[0]; e.Kind != Other || e.OptOut != tc.out || e.OptIn != tc.in || e.List != tc.list || e.Recipient != "a@example.com" || !e.At.Equal(time.Unix(1700000000, 0)) {
			t.Errorf("%s %s: got %+v, want opt-out %v, opt-in %v, list %q", tc.provider, tc.fields, e, tc.out, tc.in, tc.list)
		}
	}
}
