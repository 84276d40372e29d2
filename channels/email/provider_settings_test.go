package email_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/mail"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/channels/simulate"
)

// callWith returns a call whose template has the given fields besides a subject and text.
func callWith(t *testing.T, fields map[string]any) *channels.Call {
	t.Helper()
	fields["subject"], fields["text"] = "s", "t"
	d := smallDelivery(t)
	var err error
	if d.Content, err = (email.Kind{}).Prepare(fields); err != nil {
		t.Fatal(err)
	}
	return &channels.Call{Delivery: d, Fence: 1, Guard: &channels.Guard{}}
}

// requestFor returns the body that a provider's API receives for call, with $ID for the delivery ID.
func requestFor(t *testing.T, provider string, call *channels.Call) string {
	t.Helper()
	bodies := make(chan []byte, 1)
	openMock(t, provider, func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		bodies <- body
	}).Send(t.Context(), call)
	return strings.ReplaceAll(string(<-bodies), call.Delivery.ID.String(), "$ID")
}

func TestAPI_TranslatesProviderHeaders(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ provider, header, value, want, advice string }{
		{"sendgrid", "X-SMTPAPI", `{"filters": {"clicktrack": {"settings": {"enable": 0, "enable_text": false}}, "opentrack": {"settings": {"enable": "1"}}}}`,
			`"tracking_settings":{"click_tracking":{"enable":false,"enable_text":false},"open_tracking":{"enable":true}}}`, ""},
		{"sendgrid", "x-smtpapi", `{"filters": {"ganalytics": {"settings": {"enable": 1, "utm_source": "1"}}, "subscriptiontrack": {"settings": {"text/html": "h"}}}}`,
			`{"ganalytics":{"enable":true,"utm_source":"1"},"subscription_tracking":{"html":"h"}}`, ""},
		{"sendgrid", "X-SMTPAPI", `{"category": "Greetings", "ip_pool": "mail", "asm_group_id": "7", "asm_groups_to_display": [7, 8]}`,
			`"categories":["Greetings"],"ip_pool_name":"mail","asm":{"group_id":7,"groups_to_display":[7,8]}}`, ""},
		{"sendgrid", "X-SMTPAPI", `{"category": ["orders", "Grüße", "Q1, paid (EU)"]}`, `"categories":["orders","Q1, paid (EU)"]}`, "omits category;"},
		{"sendgrid", "X-SMTPAPI", `{"category": [0, 0, "", 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]}`, `"categories":["0","1","2","3","4","5","6","7","8","9"]}`, "omits category;"},
		{"sendgrid", "X-SMTPAPI", `{"unique_args": {"order": 12345678901234567890, "delivery": "x"}}`,
			`"custom_args":{"delivery":"$ID","order":"12345678901234567890"}`, "omits unique_args.delivery;"},
		{"sendgrid", "X-SMTPAPI", `{"to": ["bob@example.com"], "asm_groups_to_display": [1], "filters": {"footer": {"settings": {"enable": 1}}}}`,
			`"X-Delivery":"$ID"}}`, "omits filters.footer.settings.enable, to, asm_groups_to_display without asm_group_id;"},
		{"sendgrid", "X-SMTPAPI", `{category: a}`, `"X-Delivery":"$ID"}}`, "not a JSON object"},
		{"ses", "X-SES-MESSAGE-TAGS", "a=1, b = 2", `[{"Name":"a","Value":"1"},{"Name":"b","Value":"2"},{"Name":"delivery","Value":"$ID"}]`, ""},
		{"ses", "X-SES-MESSAGE-TAGS", "a=für uns, a=2, b, delivery=x", `[{"Name":"a","Value":"f_r_uns"},{"Name":"delivery","Value":"$ID"}]`, "SES allows only"},
		{"ses", "X-SES-MESSAGE-TAGS", "ses:feedback-id-a=a.b@c, ses:feedback-id-b=2", `[{"Name":"ses:feedback-id-a","Value":"a.b@c"},{"Name":"ses:feedback-id-b","Value":"2"},`, ""},
		{"ses", "X-SES-MESSAGE-TAGS", "ses:a.b=c:d", `[{"Name":"ses_a_b","Value":"c_d"},`, "SES allows only"},
		{"ses", "X-SES-LIST-MANAGEMENT-OPTIONS", "customers; topic=offers", `"ListManagementOptions":{"ContactListName":"customers","TopicName":"offers"}`, ""},
		{"ses", "X-Ses-List-Management-Options", "contactListName=a-1;topicName=b_2", `"ListManagementOptions":{"ContactListName":"a-1","TopicName":"b_2"}`, ""},
		{"ses", "X-SES-LIST-MANAGEMENT-OPTIONS", "customers", `"ListManagementOptions":{"ContactListName":"customers"}`, ""},
		{"ses", "X-SES-LIST-MANAGEMENT-OPTIONS", "", `"$ID"}],"Content"`, ""},
		{"postmark", "X-PM-Tag", "Bestätigung", `"Tag":"Bestätigung"`, ""},
		{"postmark", "X-PM-Metadata-Name", "Zoë =?", `"Name":"Zoë =?"`, ""},
		{"postmark", "X-PM-TrackOpens", "false", `"TrackOpens":false`, ""},
		{"postmark", "X-PM-TrackLinks", "none", `"TrackLinks":"None"`, ""},
		{"postmark", "X-PM-TrackLinks", "off", `{"Name":"X-PM-TrackLinks","Value":"off"}`, "None, HtmlAndText"},
		{"resend", "X-Data", `{"a": "é😀=?"}`, `"X-Data":"{\"a\": \"\\u00e9\\ud83d\\ude00=\\u003f\"}"`, ""},
	} {
		fields := map[string]any{"headers": map[string]any{test.header: test.value}}
		if got := requestFor(t, test.provider, callWith(t, fields)); !strings.Contains(got, test.want) || strings.Contains(got, "bob@") {
			t.Errorf("%s: got %s, want %s", test.value, got, test.want)
		}
		if got := (email.Kind{}).Advice(fields); !strings.Contains(got, test.advice) || (got == "") != (test.advice == "") {
			t.Errorf("%s: got the advice %q, want %q", test.value, got, test.advice)
		}
	}
}

func TestAPI_OnlySignInTypesTurnOffClickTracking(t *testing.T) {
	t.Parallel()
	for provider, off := range map[string]string{
		"sendgrid": `"click_tracking":{"enable":false,"enable_text":false}`,
		"postmark": `"TrackLinks":"None"`,
		"mailgun":  "name=\"o:tracking-clicks\"\r\n\r\nno\r\n",
	} {
		for _, signIn := range []bool{true, false} {
			call := callWith(t, map[string]any{})
			call.Delivery.Terms.Secret = true
			call.Delivery.Terms.SignIn = signIn
			if got := requestFor(t, provider, call); strings.Contains(got, off) != signIn {
				t.Errorf("%s with sign_in %t: got %s", provider, signIn, got)
			}
		}
	}
}

// An email that names a contact list is never sent without it.
func TestSES_RequiresTheContactList(t *testing.T) {
	t.Parallel()
	withList := func(list string) map[string]any {
		return map[string]any{"headers": map[string]any{"X-SES-LIST-MANAGEMENT-OPTIONS": list}}
	}
	s := startServer(t)
	ses := openAPI(t, "ses", s)
	for _, invalid := range []string{"customers, topic=offers", "customers; topic=", "; topic=offers", "customers; offers"} {
		got := ses.Send(t.Context(), callWith(t, withList(invalid)))
		if got.Outcome != notifier.OutcomeRejected || got.Reason != notifier.ReasonBadContent {
			t.Errorf("%s: got %+v, want bad_content", invalid, got)
		}
		if got := (email.Kind{}).Advice(withList(invalid)); !strings.Contains(got, "LIST; topic=TOPIC") {
			t.Errorf("%s: got the advice %q", invalid, got)
		}
	}
	for backup, allowed := range map[*email.Sender]bool{ses: true, openAPI(t, "mailgun", s): false, openSender(t, simulatedAccount(s)): false} {
		if err := backup.CheckCall(callWith(t, withList("customers"))); (err == nil) != allowed {
			t.Errorf("got %v from a backup account, want allowed = %t", err, allowed)
		}
	}
}

func TestSendGrid_AttachmentTypes(t *testing.T) {
	t.Parallel()
	for given, want := range map[string]string{
		`Text/Calendar; charset=utf-8; method="request"`: "text/calendar; method=REQUEST",
		"text/calendar; charset=utf-8":                   "text/calendar",
		"text/plain; method=REQUEST":                     "text/plain",
	} {
		call := callWith(t, map[string]any{})
		call.Delivery.Terms.Attachments, call.Attachments = true, &[]notifier.Attachment{{Filename: "a", ContentType: given, Content: []byte("a")}}
		if got := requestFor(t, "sendgrid", call); !strings.Contains(got, `"type":"`+want+`","disposition"`) {
			t.Errorf("%s: got %s, want %s", given, got, want)
		}
	}
}

// headersOverSMTP returns the headers of the email that an edited account sends for call.
func headersOverSMTP(t *testing.T, s *simulate.Server, edit func(*email.Config), call *channels.Call) mail.Header {
	t.Helper()
	received := make(chan []byte, 1)
	s.Watch(func(r *simulate.Request) { received <- r.Body })
	cfg := simulatedAccount(s)
	edit(&cfg)
	if got := openSender(t, cfg).Send(t.Context(), call); got.Outcome != notifier.OutcomeSent {
		t.Fatalf("got %+v, want sent", got)
	}
	m, err := mail.ReadMessage(strings.NewReader(strings.ReplaceAll(string(<-received), call.Delivery.ID.String(), "$ID")))
	if err != nil {
		t.Fatal(err)
	}
	return m.Header
}

func TestSES_ShortensLongNames(t *testing.T) {
	t.Parallel()
	s, name := startServer(t), strings.Repeat("я", 100)
	fields := map[string]any{"from": name + " <a@shop.example>", "reply_to": name + " <b@shop.example>"}
	if got := (email.Kind{}).Advice(fields); !strings.HasPrefix(got, "from: exceeds") {
		t.Errorf("got the advice %q", got)
	}
	newCall := func() *channels.Call {
		call := callWith(t, fields)
		call.Delivery.Address.Name = name
		return call
	}
	var request struct {
		Content struct{ Raw struct{ Data []byte } }
	}
	if err := json.Unmarshal([]byte(requestFor(t, "ses", newCall())), &request); err != nil {
		t.Fatal(err)
	}
	m, err := mail.ReadMessage(strings.NewReader(string(request.Content.Raw.Data)))
	if err != nil {
		t.Fatal(err)
	}
	overSMTP := headersOverSMTP(t, s, func(*email.Config) {}, newCall()) // any server may relay to SES
	_, part, _ := strings.Cut(requestFor(t, "mailgun", newCall()), "application/octet-stream\r\n\r\n")
	elsewhere, err := mail.ReadMessage(strings.NewReader(part))
	if err != nil {
		t.Fatal(err)
	}
	for _, field := range []string{"From", "To", "Reply-To"} {
		for _, h := range []mail.Header{m.Header, overSMTP} {
			if a, err := h.AddressList(field); err != nil || len(h.Get(field)) > 320 || !strings.HasSuffix(a[0].Name, name[:120]+"…") {
				t.Errorf("%s: got %v, %v", field, a, err)
			}
		}
		if a, err := elsewhere.Header.AddressList(field); err != nil || a[0].Name != name {
			t.Errorf("%s through another provider: got %v, %v", field, a, err)
		}
	}
}

// The simulator's inbox shows the same email through every provider, and faults can select its type.
func TestInbox_SameThroughEveryProvider(t *testing.T) {
	t.Parallel()
	type message struct {
		Text, HTML  string
		Attachments []string
		Headers     struct {
			Subject string
			Order   string `json:"x-order"`
		}
	}
	want := message{Text: "Stop: token", HTML: "<img src=cid:logo>", Attachments: []string{"logo.png", "ä.txt"}}
	want.Headers.Subject, want.Headers.Order = "Für Ann", "a  b"
	s := startServer(t)
	s.SetFaults([]simulate.Fault{{Type: "faulty", Kind: simulate.FaultDropReply}})
	senders := map[string]*email.Sender{"smtp": openSender(t, simulatedAccount(s))}
	for _, provider := range providers {
		senders[provider] = openAPI(t, provider, s)
	}
	for provider, sender := range senders {
		for typ, outcome := range map[string]notifier.Outcome{provider: notifier.OutcomeSent, "faulty": notifier.OutcomeUnknown} {
			call := fullCall(t)
			files := *call.Attachments
			files[0].Filename = "ä.txt"
			files[0], files[1] = files[1], files[0]
			call.Delivery.Type, call.Delivery.EffectKey = typ, typ
			if got := sender.Send(t.Context(), call); got.Outcome != outcome {
				t.Errorf("%s, type %s: got %+v", provider, typ, got)
			}
		}
		resp, err := http.Get(s.HTTPURL() + "/_simulate/inbox?type=" + provider)
		if err != nil {
			t.Fatal(err)
		}
		var got []message
		err = json.NewDecoder(resp.Body).Decode(&got)
		resp.Body.Close()
		if diff := cmp.Diff([]message{want}, got); diff != "" || err != nil {
			t.Errorf("%s: %v (-want +got):\n%s", provider, err, diff)
		}
	}
}

func TestCheckCall_UnsubscribePlaceholders(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	placeholders := map[string]string{
		"postmark": "{{{ pm:unsubscribe }}}",
		"sendgrid": "<%asm_group_unsubscribe_raw_url%>",
		"ses":      "{{amazonSESUnsubscribeUrl}}",
	}
	backups := map[string]*email.Sender{"smtp": openSender(t, simulatedAccount(s))}
	for provider := range placeholders {
		backups[provider] = openAPI(t, provider, s)
	}
	for owner, placeholder := range placeholders {
		for _, body := range []string{"text", "html"} {
			content, err := email.Kind{}.Prepare(map[string]any{"subject": "Sale", body: `<a href="` + placeholder + `">Unsubscribe</a>`})
			if err != nil {
				t.Fatal(err)
			}
			call := callWith(t, map[string]any{})
			call.Delivery.Content = content
			for provider, backup := range backups {
				if err := backup.CheckCall(call); (err == nil) != (provider == owner) {
					t.Errorf("%s in %s, through %s: got %v", placeholder, body, provider, err)
				}
			}
		}
	}
}
