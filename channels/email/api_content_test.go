package email_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/channels/simulate"
)

// fullCall returns a call that uses every feature, including To and Cc lists.
func fullCall(t *testing.T) *channels.Call {
	d := smallDelivery(t)
	d.Type, d.Address.Name, d.Terms.Attachments = "receipt", `Lee, "Ann"`, true
	d.Content = []byte(`{"subject":"Für Ann","text":"Stop: ` + channels.UnsubscribeSlot + `","html":"<img src=cid:logo>","reply_to":"Hilfe <help@shop.example>",
		"headers":{"X-Order":"a  b","X-PM-Message-Stream":"receipts"},"to":[{"value":"ann@example.com"}],"cc":[{"value":"bob@example.com"}]}`)
	d.EffectKey = "key"
	return &channels.Call{Delivery: d, Fence: 1, Guard: &channels.Guard{}, Unsubscribe: "https://shop.example/u/token", Attachments: &[]notifier.Attachment{
		{Filename: "a.txt", ContentType: "text/plain; charset=utf-8", Content: []byte("Hello")},
		{Filename: "logo.png", ContentType: "image/png", ContentID: "logo", Content: []byte{0xff}},
	}}
}

func TestAPI_JSONRequests(t *testing.T) {
	t.Parallel()
	const headers = `"Auto-Submitted":"auto-generated","List-Id":"<receipt.shop.example>","List-Unsubscribe":"<https://shop.example/u/token>",
		"List-Unsubscribe-Post":"List-Unsubscribe=One-Click","Message-ID":"<key@shop.example>","X-Delivery":"$ID","X-Order":"a  b","X-PM-Message-Stream":"receipts"`
	for provider, want := range map[string]string{
		"sendgrid": `{"personalizations":[{"to":[{"email":"ann@example.com","name":"Lee, \"Ann\""}],"custom_args":{"delivery":"$ID"}}],
			"from":{"email":"no-reply@shop.example","name":"Shop"},"reply_to":{"email":"help@shop.example","name":"Hilfe"},"subject":"Für Ann",
			"content":[{"type":"text/plain","value":"Stop: token"},{"type":"text/html","value":"<img src=cid:logo>"}],"headers":{"X-Attempt":"1",` + headers + `},
			"attachments":[{"filename":"a.txt","type":"text/plain","disposition":"attachment","content":"SGVsbG8="},
			{"filename":"logo.png","type":"image/png","disposition":"inline","content_id":"logo","content":"/w=="}]}`,
		"resend": `{"from":"\"Shop\" <no-reply@shop.example>","to":["\"Lee, \\\"Ann\\\"\" <ann@example.com>"],"reply_to":"\"Hilfe\" <help@shop.example>",
			"subject":"Für Ann","text":"Stop: token","html":"<img src=cid:logo>","headers":{` + headers + `},"tags":[{"name":"delivery","value":"$ID"}],
			"attachments":[{"filename":"a.txt","content_type":"text/plain; charset=utf-8","content":"SGVsbG8="},
			{"filename":"logo.png","content_type":"image/png","content_id":"logo","content":"/w=="}]}`,
		"postmark": `{"From":"\"Shop\" <no-reply@shop.example>","To":"\"Lee, \\\"Ann\\\"\" <ann@example.com>","ReplyTo":"\"Hilfe\" <help@shop.example>",
			"Subject":"Für Ann","TextBody":"Stop: token","HtmlBody":"<img src=cid:logo>","MessageStream":"receipts","Metadata":{"delivery":"$ID"},
			"Headers":[{"Name":"Auto-Submitted","Value":"auto-generated"},{"Name":"List-Id","Value":"<receipt.shop.example>"},
			{"Name":"List-Unsubscribe","Value":"<https://shop.example/u/token>"},{"Name":"List-Unsubscribe-Post","Value":"List-Unsubscribe=One-Click"},
			{"Name":"Message-ID","Value":"<key@shop.example>"},{"Name":"X-Attempt","Value":"1"},{"Name":"X-Delivery","Value":"$ID"},
			{"Name":"X-Order","Value":"a  b"},{"Name":"X-PM-KeepID","Value":"true"}],
			"Attachments":[{"Name":"a.txt","ContentType":"text/plain; charset=utf-8","Content":"SGVsbG8="},
			{"Name":"logo.png","ContentType":"image/png","ContentID":"cid:logo","Content":"/w=="}]}`,
	} {
		bodies := make(chan []byte, 1)
		call := fullCall(t)
		openMock(t, provider, func(_ http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			bodies <- body
		}).Send(t.Context(), call)
		var got, wanted any
		if err := errors.Join(json.Unmarshal(<-bodies, &got), json.Unmarshal([]byte(strings.ReplaceAll(want, "$ID", call.Delivery.ID.String())), &wanted)); err != nil {
			t.Fatalf("%s: %v", provider, err)
		}
		if diff := cmp.Diff(wanted, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", provider, diff)
		}
	}
}

// Content with To and Cc lists reaches only the delivery's address, whichever account accepted it.
func TestAPI_OneRecipient(t *testing.T) {
	t.Parallel()
	for _, provider := range providers {
		messages := make(chan string, 3)
		s, err := simulate.Start(simulate.Config{Dir: t.TempDir(), Arrived: func(e simulate.Entry) { messages <- e.Text }})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		sender, call := openAPI(t, provider, s), fullCall(t)
		call.Delivery.Address.Name = `x" <bob@example.com>, "y`
		got, log := sender.Send(t.Context(), call), s.Effects()
		if got.Outcome != notifier.OutcomeSent || got.ProviderID == "" || len(log) != 1 || log[0].Address != "ann@example.com" ||
			log[0].Title != "Für Ann" || log[0].Unsubscribe != call.Unsubscribe || log[0].EffectKey != "key@shop.example" {
			t.Fatalf("%s: got %+v and the log %+v", provider, got, log)
		}
		raw, message := provider == "ses" || provider == "mailgun", <-messages
		if strings.Contains(message, "Cc: <bob@example.com>") != raw || raw && !strings.Contains(message, base64.StdEncoding.EncodeToString([]byte("Hello"))) {
			t.Errorf("%s received\n%s", provider, message)
		}
		for role, allowed := range map[notifier.Role]bool{"": true, notifier.RoleBcc: true, notifier.RoleTo: raw, notifier.RoleCc: raw} {
			call.Delivery.Address.Role = role
			if err := sender.CheckAddress(call.Delivery.Address); (err == nil) != allowed {
				t.Errorf("%s, role %q: CheckAddress returned %v", provider, role, err)
			}
			if err := sender.CheckCall(call); (err == nil) != (raw || role == notifier.RoleBcc) {
				t.Errorf("%s, role %q: CheckCall returned %v", provider, role, err)
			}
		}
	}
}

func TestPostmark_TooLarge(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	sender, d := openAPI(t, "postmark", s), smallDelivery(t)
	d.Terms.Attachments = true
	call := &channels.Call{Delivery: d, Guard: &channels.Guard{},
		Attachments: &[]notifier.Attachment{{Filename: "a.bin", ContentType: "application/zip", Content: bytes.Repeat([]byte{1}, 8<<20)}}}
	if sender.CheckCall(call) == nil {
		t.Error("CheckCall accepted the email")
	}
	if got := sender.Send(t.Context(), call); got.Reason != notifier.ReasonBadContent || len(s.Effects()) != 0 {
		t.Errorf("got %+v, want bad_content without a request", got)
	}
}

func TestLookup(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	d := fullCall(t).Delivery
	d.Terms.Attachments = false
	for _, sender := range []*email.Sender{openSender(t, simulatedAccount(s)), openAPI(t, "ses", s)} {
		if _, err := sender.Lookup(t.Context(), d, time.Time{}); !errors.Is(err, channels.ErrNoLookup) {
			t.Errorf("got %v, want ErrNoLookup", err)
		}
	}
	sender := openAPI(t, "postmark", s)
	if found, err := sender.Lookup(t.Context(), d, time.Time{}); err != nil || found.Sent || found.AskAgain == 0 {
		t.Errorf("before sending: got %+v, %v", found, err)
	}
	s.SetFaults([]simulate.Fault{{Kind: simulate.FaultDropReply}})
	sendAttempt(t, sender, d, time.Minute, nil)
	if found, err := sender.Lookup(t.Context(), d, time.Time{}); err != nil || !found.Sent {
		t.Errorf("after a lost response: got %+v, %v", found, err)
	}
	unfiltered := openMock(t, "postmark", func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("messageStream") == "receipts" {
			fmt.Fprint(w, `{"Messages": [{"MessageID": "other", "Metadata": {}}]}`)
		}
	})
	if found, err := unfiltered.Lookup(t.Context(), d, time.Time{}); err != nil || found.Sent {
		t.Errorf("with another email in the results: got %+v, %v", found, err)
	}
}

func TestResend_IdempotencyKey(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	sender, d := openAPI(t, "resend", s), smallDelivery(t)
	send := func(fence int64, want notifier.Outcome, copies int) {
		t.Helper()
		got := sender.Send(t.Context(), &channels.Call{Delivery: d, Fence: fence, Guard: &channels.Guard{}})
		if inbox := s.Inbox(); got.Outcome != want || len(inbox) != copies || inbox[copies-1].EffectKey != inbox[0].EffectKey {
			t.Fatalf("got %+v and the inbox %+v, want %v and %d copies with one Message-ID", got, inbox, want, copies)
		}
	}
	s.SetFaults([]simulate.Fault{{Kind: simulate.FaultDropReply, Times: 1}})
	send(1, notifier.OutcomeUnknown, 1)
	send(2, notifier.OutcomeSent, 1)
	d.ID.Ordinal++ // a redrive that keeps the key
	send(1, notifier.OutcomeUnknown, 1)
	d.Terms.KeyRevision++ // a redrive after a bounce
	send(1, notifier.OutcomeSent, 2)

	window, scope := sender.KeyWindow()
	_, otherScope := openSender(t, apiAccount("resend", s.HTTPURL(), "another-team")).KeyWindow()
	if window != 24*time.Hour || scope == otherScope {
		t.Errorf("got a window of %s, and the scopes %q and %q for two API keys", window, scope, otherScope)
	}
}

// Receipts need no receipt_provider, and carry the message ID of the send response.
func TestAPI_Receipts(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	cfg := apiAccount("postmark", s.HTTPURL(), s.Files().SMTPPassword)
	cfg.ReceiptSecrets = []string{webhookPassword}
	sender, d := openSender(t, cfg), smallDelivery(t)
	result := sendAttempt(t, sender, d, time.Minute, nil)
	req := http.Request{Header: http.Header{}}
	req.SetBasicAuth("postmark", webhookPassword)
	receipts, err := sender.Receipts("", req.Header, fmt.Appendf(nil,
		`{"RecordType":"Delivery","MessageID":%q,"DeliveredAt":"2026-01-01T00:00:00Z","Metadata":{"delivery":%q}}`, result.ProviderID, s.Effects()[0].Delivery))
	if err != nil || len(receipts) != 1 || receipts[0].Delivery != d.ID || receipts[0].ProviderID == "" {
		t.Errorf("got %+v and %v after %+v", receipts, err, result)
	}
}
