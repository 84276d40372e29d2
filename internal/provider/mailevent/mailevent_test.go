package mailevent

import (
	"fmt"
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
		{SES, `"eventType":"Bounce","bounce":{"bounceType":"Transient","bounceSubType":"General","bouncedRecipients":[{"action":"delayed","status":"4.4.7"}]}`, Deferred},
		{SES, `"eventType":"Bounce","bounce":{"bounceType":"Permanent","bouncedRecipients":[{"emailAddress":"rfc822; A <a@example.com>","action":"failed"}]}`, HardBounce},
		{SendGrid, `"event":"bounce","type":"bounce","status":"5.0.0","reason":"550 5.2.2 try later"`, SoftBounce},
		{SendGrid, `"event":"bounce","type":"bounce","status":"5.0.0","reason":"550 Mailbox is full"`, SoftBounce},
		{SendGrid, `"event":"bounce","type":"bounce","status":"550","reason":"User over quota"`, SoftBounce},
		{SendGrid, `"event":"bounce","type":"bounce","status":552`, SoftBounce},
		{SendGrid, `"event":"bounce","type":"bounce","reason":"The inbox is out of storage space"`, SoftBounce},
		{SendGrid, `"event":"bounce","type":"bounce","status":"5.1.1","reason":"550 <quota552@example.com> unknown at 192.0.2.1 port 5521"`, HardBounce},
		{Postmark, `"Type":"VirusNotification"`, SoftBounce},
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
		for _, p := range Names() {
			p := Provider(p)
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

func TestParse_OneEventPerRecipient(t *testing.T) {
	t.Parallel()
	const mail = `{"mail":{"timestamp":"2026-01-01T00:00:00Z","destination":["a@x.example","b@x.example"]},"eventType":`
	for fields, want := range map[string]string{
		`"Send"`: "accepted a@x.example, accepted b@x.example",
		`"Delivery","delivery":{"recipients":["b@x.example"]}`:                                   "delivered b@x.example",
		`"DeliveryDelay","deliveryDelay":{"delayedRecipients":[{"emailAddress":"b@x.example"}]}`: "deferred b@x.example",
		`"Complaint","complaint":{"complainedRecipients":[{"emailAddress":"c@x.example"}]}`:      "complaint c@x.example",
		`"Bounce","bounce":{"bounceType":"Permanent","bouncedRecipients":[{"emailAddress":"c@x.example","status":"5.1.1"},
			{"emailAddress":"a@x.example","status":"5.2.2"}]}`: "hard_bounce c@x.example, soft_bounce a@x.example",
	} {
		events, err := Parse(SES, []byte(mail+fields+"}"))
		var got []string
		for _, e := range events {
			got = append(got, string(e.Kind)+" "+e.Recipient)
		}
		if err != nil || strings.Join(got, ", ") != want {
			t.Errorf("%s: got %q, %v, want %s", fields, got, err, want)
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

func TestParse_ResendTags(t *testing.T) {
	t.Parallel()
	for tags, want := range map[string]string{`{"delivery": "dlv_1"}`: "dlv_1", `[{"name": "team", "value": "shop"}]`: "", `null`: ""} {
		events, err := Parse(Resend, []byte(`{"type": "email.sent", "created_at": "2026-01-01T00:00:00Z", "data": {"tags": `+tags+`}}`))
		if err != nil || len(events) != 1 || events[0].Delivery != want {
			t.Errorf("%s: got %+v, %v", tags, events, err)
		}
	}
}

func TestParse_ReasonOfDrop(t *testing.T) {
	t.Parallel()
	formats := map[Provider]string{
		SendGrid: `{"event": "dropped", "email": "a@example.com", "timestamp": 1, "reason": %q}`,
		Resend:   `{"type": "email.failed", "created_at": "2026-01-01T00:00:00Z", "data": {"failed": {"reason": %q}}}`,
	}
	for _, tc := range []struct {
		provider     Provider
		reason, want string
	}{
		{SendGrid, "Bounced Address", "dropped Bounced Address"},
		{SendGrid, "", "dropped"},
		{SendGrid, "Invalid: ann@example.com", "dropped"},
		{SendGrid, "Spam content in Your test results are ready", "dropped"},
		{Resend, "reached_daily_quota", "email.failed reached_daily_quota"},
		{Resend, "Your code is 481516", "email.failed"},
	} {
		events, err := Parse(tc.provider, fmt.Appendf(nil, formats[tc.provider], tc.reason))
		if err != nil || len(events) != 1 || events[0].Status != tc.want {
			t.Errorf("%s %q: got %+v, %v; want status %q", tc.provider, tc.reason, events, err, tc.want)
		}
	}
}

func TestParse_ReasonOfResendSuppression(t *testing.T) {
	t.Parallel()
	const format = `{"type": "email.suppressed", "created_at": "2026-01-01T00:00:00Z", "data": {"suppressed": {"reason": %q}}}`
	for reason, want := range map[string]string{
		"previous_complaint":         "email.suppressed previous_complaint",
		"ann@example.com complained": "email.suppressed",
	} {
		events, err := Parse(Resend, fmt.Appendf(nil, format, reason))
		if err != nil || len(events) != 1 || events[0].Status != want {
			t.Errorf("%q: got %+v, %v; want status %q", reason, events, err, want)
		}
	}
}
