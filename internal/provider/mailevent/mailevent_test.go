package mailevent

import (
	"strings"
	"testing"
	"time"
)

func TestParse_Kinds(t *testing.T) {
	t.Parallel()
	const at = `"2023-11-14T23:13:20+01:00"`
	common := map[Provider]string{
		SES:      `"mail":{"messageId":"m1","destination":["a@example.com"],"headers":[{"name":"X-Delivery","value":"d1"}],"timestamp":` + at + `}`,
		SendGrid: `"sg_message_id":"m1.filter.0","email":"a@example.com","delivery":"d1","timestamp":1700000000`,
		Mailgun:  `"id":"e1","message":{"headers":{"message-id":"<m1>"}},"recipient":"a@example.com","user-variables":{"delivery":"d1"},"timestamp":1700000000.0`,
		Postmark: `"RecordType":"Bounce","MessageID":"m1","Email":"a@example.com","Metadata":{"delivery":"d1"},"BouncedAt":` + at,
		Resend:   `"data":{"email_id":"m1","to":["a@example.com"],"headers":[{"name":"X-Delivery","value":"d1"}]},"created_at":` + at,
	}
	for _, tc := range []struct {
		provider Provider
		fields   string
		want     Kind
	}{
		{SES, `"notificationType":"Delivery"`, Delivered},
		{SES, `"eventType":"DeliveryDelay"`, Deferred},
		{SES, `"eventType":"Reject"`, Dropped},
		{SES, `"eventType":"Open"`, Other},
		{SES, `"eventType":"Bounce","bounce":{"bounceType":"Permanent","bounceSubType":"OnAccountSuppressionList"}`, Dropped},
		{SES, `"eventType":"Bounce","bounce":{"bounceType":"Transient","bounceSubType":"General","bouncedRecipients":[{"status":"4.4.7"}]}`, SoftBounce},
		{SES, `"eventType":"Complaint","complaint":{"complaintFeedbackType":"not-spam"}`, Other},
		{SES, `"eventType":"Complaint","complaint":{"complaintSubType":"OnAccountSuppressionList"}`, Dropped},
		{SendGrid, `"event":"bounce","status":550`, HardBounce},
		{SendGrid, `"event":"bounce","type":"bounce","status":"5.7.1"`, SoftBounce},
		{SendGrid, `"event":"dropped"`, Dropped},
		{SendGrid, `"event":"deferred"`, Deferred},
		{Mailgun, `"event":"accepted"`, Accepted},
		{Mailgun, `"event":"failed","severity":"temporary","reason":"old"`, SoftBounce},
		{Mailgun, `"event":"failed","severity":"permanent","reason":"suppress-complaint"`, Dropped},
		{Mailgun, `"event":"failed","severity":"permanent","reason":"espblock"`, SoftBounce},
		{Mailgun, `"event":"failed","severity":"permanent","reason":"generic","delivery-status":{"message":"5.1.1 no such user"}`, HardBounce},
		{Postmark, `"Type":"HardBounce","Details":"smtp;552-5.2.2 mailbox full"`, SoftBounce},
		{Postmark, `"Type":"HardBounce","Details":"host 10.5.7.1: no such user"`, HardBounce},
		{Postmark, `"Type":"SMTPApiError"`, Dropped},
		{Resend, `"type":"email.suppressed"`, Dropped},
		{Resend, `"type":"email.delivery_delayed"`, Deferred},
	} {
		data := []byte("{" + common[tc.provider] + "," + tc.fields + "}")
		for _, p := range Providers() {
			events, err := Parse(p, data)
			if (err == nil) != (p == tc.provider) {
				t.Fatalf("%s event %s parsed as %s: got error %v", tc.provider, tc.fields, p, err)
			}
			for _, e := range events {
				if e.Kind != tc.want || e.Delivery != "d1" || e.MessageID != "m1" || e.Recipient != "a@example.com" || !e.At.Equal(time.Unix(1700000000, 0)) {
					t.Errorf("%s %s: got %+v, want kind %q and all fields", p, tc.fields, e, tc.want)
				}
			}
		}
	}
}

func TestParse_ReportsInvalidElements(t *testing.T) {
	t.Parallel()
	events, err := Parse(Mailgun, []byte(`[1, {"event":2}, {"id":"a","event":"delivered"}, {"id":"b","event":"delivered","timestamp":1,"user-variables":[]}]`))
	if len(events) != 1 || err == nil {
		t.Fatalf("got %v and %v, want one event and an error", events, err)
	}
	for _, want := range []string{"index 0: must be a JSON object", "unexpected number", "index 2: the timestamp"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("got %q, want it to contain %q", err, want)
		}
	}
}
