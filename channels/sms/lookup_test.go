package sms_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/simulate"
)

func TestLookup_AfterALostReply(t *testing.T) {
	t.Parallel()
	for _, from := range []string{"", "MG0123456789abcdef0123456789abcdef"} {
		s := startProvider(t)
		c := simulatedAccount(s)
		if from != "" {
			c.From = from
		}
		sender := openWithConfig(t, c)
		d := newDelivery(t, "+15555550100", "Code 123 & “more” 🎉")
		since := time.Now()
		if found, err := sender.Lookup(t.Context(), d, since); err != nil || found.Sent {
			t.Errorf("before: got %+v, %v", found, err)
		}
		s.SetFaults([]simulate.Fault{{Channel: "sms", Kind: simulate.FaultDropReply, Times: 1}})
		if got := sendAttempt(t, sender, d, 1); got.Outcome != notifier.OutcomeUnknown {
			t.Fatalf("got %+v, want unknown", got)
		}
		found, err := sender.Lookup(t.Context(), d, since)
		if err != nil || !found.Sent || !strings.HasPrefix(found.ProviderID, "SM") || found.ProviderStatus == "" {
			t.Errorf("got %+v, %v, want it found", found, err)
		}
		for name, other := range map[string]*notifier.Delivery{
			"number": newDelivery(t, "+15555550101", "Code 123 & “more” 🎉"), "text": newDelivery(t, "+15555550100", "Code 124"),
		} {
			if found, err := sender.Lookup(t.Context(), other, since); err != nil || found.Sent {
				t.Errorf("another %s: got %+v, %v", name, found, err)
			}
		}
		// A message from long before the attempt does not match.
		if found, err := sender.Lookup(t.Context(), d, since.Add(2*time.Minute)); err != nil || found.Sent {
			t.Errorf("before the attempt: got %+v, %v", found, err)
		}
		if n := len(s.Effects()); n != 1 {
			t.Errorf("the provider has %d requests in its log, want 1", n)
		}
	}
}

// The lookup pages through other messages to the same number. An endless list is an error.
func TestLookup_Pages(t *testing.T) {
	t.Parallel()
	s := startProvider(t)
	sender := openWithConfig(t, simulatedAccount(s))
	d := newDelivery(t, "+15555550100", "the first")
	since := time.Now()
	sendAttempt(t, sender, d, 1)
	for i := range 25 {
		sendAttempt(t, sender, newDelivery(t, "+15555550100", fmt.Sprint("later ", i)), 1)
	}
	if found, err := sender.Lookup(t.Context(), d, since); err != nil || !found.Sent {
		t.Errorf("got %+v, %v, want it found", found, err)
	}
	for i := range 80 {
		sendAttempt(t, sender, newDelivery(t, "+15555550100", fmt.Sprint("much later ", i)), 1)
	}
	if found, err := sender.Lookup(t.Context(), d, since); err == nil {
		t.Errorf("got %+v, want an error: there are too many", found)
	}
}

func TestLookup_InvalidResponses(t *testing.T) {
	t.Parallel()
	const sid = "AC0123456789abcdef0123456789abcdef"
	message := func(sid, status, created string) string {
		return fmt.Sprintf(`{"sid":%q,"to":"+15555550100","body":"a","status":%q,"direction":"outbound-api","error_code":null,"date_created":%q}`, sid, status, created)
	}
	now := time.Now().UTC().Format("Mon, 02 Jan 2006 15:04:05 +0000")
	for name, test := range map[string]struct {
		status   int
		body     string
		id, fail string
	}{
		"503":              {503, "<html>", "", "503"},
		"401":              {401, `{"code":20003}`, "", "401 20003"},
		"redirect":         {307, "", "", "307"},
		"not JSON":         {200, "<html>", "", "JSON"},
		"elsewhere":        {200, `{"messages":[],"next_page_uri":"https://evil.example/2010-04-01/Accounts/` + sid + `/Messages.json?Page=1"}`, "", "outside the account"},
		"another account":  {200, `{"messages":[],"next_page_uri":"/2010-04-01/Accounts/` + sid + `/../AC1/Messages.json?Page=1"}`, "", "outside the account"},
		"for ever":         {200, `{"messages":[],"next_page_uri":"/2010-04-01/Accounts/` + sid + `/Messages.json?Page=1"}`, "", "more than 100"},
		"none":             {200, `{"messages":[]}`, "", ""},
		"no date":          {200, `{"messages":[` + message("SM1", "sent", "") + `]}`, "", ""},
		"old":              {200, `{"messages":[` + message("SM1", "sent", "Thu, 24 Aug 2023 05:01:45 +0000") + `]}`, "", ""},
		"the better":       {200, `{"messages":[` + message("SM1", "failed", now) + "," + message("SM2", "delivered", now) + `]}`, "SM2", ""},
		"failed":           {200, `{"messages":[` + message("SM1", "failed", now) + `]}`, "SM1", ""},
		"an answer to us":  {200, `{"messages":[` + strings.Replace(message("SM1", "received", now), "outbound-api", "inbound", 1) + `]}`, "", ""},
		"connection drops": {0, "", "", "EOF"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if test.status == 0 {
					panic(http.ErrAbortHandler)
				}
				w.WriteHeader(test.status)
				_, _ = io.WriteString(w, test.body)
			}))
			t.Cleanup(server.Close)
			c := simulatedAccount(startProvider(t))
			c.AccountConfig, c.AccountSID = channels.AccountConfig{Endpoint: server.URL, AllowPrivate: true}, sid
			found, err := openWithConfig(t, c).Lookup(t.Context(), newDelivery(t, "+15555550100", "a"), time.Now())
			if test.fail != "" {
				if err == nil || !strings.Contains(err.Error(), test.fail) || strings.Contains(err.Error(), "5555550100") {
					t.Errorf("got %+v, %v, want %q in the error and no number", found, err, test.fail)
				}
				return
			}
			if err != nil || found.Sent != (test.id != "") || found.ProviderID != test.id {
				t.Errorf("got %+v, %v, want %q", found, err, test.id)
			}
		})
	}
}

// The lookup finds messages with incomplete fields, but none older than the attempts. It uses no
// date filter, because a queued message has no date.
func TestLookup_IncompleteListEntries(t *testing.T) {
	t.Parallel()
	const text = "Code 1"
	at := func(ago time.Duration) string {
		return time.Now().Add(-ago).UTC().Format("Mon, 02 Jan 2006 15:04:05 +0000")
	}
	made := func(body, status, created string) string {
		return fmt.Sprintf(`{"sid":"SM1","to":"+15555550100","body":%q,"status":%q,"direction":"outbound-api","date_sent":null,"date_created":%q}`, body, status, created)
	}
	for name, test := range map[string]struct {
		pages []string
		found bool
	}{
		"not sent yet":          {[]string{made(text, "queued", at(0))}, true},
		"with a messaging pool": {[]string{made(text, "accepted", at(0))}, true},
		"of a trial account":    {[]string{made("Sent from your Twilio trial account - "+text, "sent", at(0))}, true},
		"not listed yet":        {[]string{""}, false},
		"behind newer ones":     {[]string{made("Code 2", "sent", at(0)), made(text, "sent", at(0))}, true},
		"before the attempts":   {[]string{made(text, "sent", at(time.Hour)), "", ""}, false},
		"a page of older ones":  {[]string{made("Code 2", "sent", at(time.Hour)), made(text, "sent", at(0))}, false}, // the list is newest first, so the lookup stops
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := simulatedAccount(startProvider(t))
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				for field := range r.URL.Query() {
					if strings.HasPrefix(field, "DateSent") {
						t.Errorf("asked by %s, which a new message has not", field)
					}
				}
				page, next := 0, "null"
				_, _ = fmt.Sscan(r.URL.Query().Get("Page"), &page) // absent on the first page
				if page+1 < len(test.pages) {
					next = fmt.Sprintf(`"/2010-04-01/Accounts/%s/Messages.json?Page=%d"`, c.AccountSID, page+1)
				}
				fmt.Fprintf(w, `{"messages":[%s],"next_page_uri":%s}`, test.pages[page], next)
			}))
			t.Cleanup(server.Close)
			c.AccountConfig = channels.AccountConfig{Endpoint: server.URL, AllowPrivate: true}
			found, err := openWithConfig(t, c).Lookup(t.Context(), newDelivery(t, "+15555550100", text), time.Now())
			if err != nil || found.Sent != test.found || !found.Sent && found.AskAgain <= 0 {
				t.Errorf("got %+v, %v, want it found: %v, or else a time to ask again", found, err, test.found)
			}
		})
	}
}

// A message that Twilio could not deliver has the same effect as its failure receipt.
func TestLookup_UndeliveredMessage(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string]channels.Found{
		`"status":"sent","error_code":null`:         {ProviderStatus: "sent"},
		`"status":"failed","error_code":30001`:      {ProviderStatus: "failed 30001", Failure: notifier.ReasonRefused},
		`"status":"undelivered","error_code":30005`: {ProviderStatus: "undelivered 30005", Failure: notifier.ReasonRefused},
		`"status":"failed","error_code":21610`:      {ProviderStatus: "failed 21610", Failure: notifier.ReasonInvalidAddress, Cause: notifier.CauseStop},
	} {
		c := simulatedAccount(startProvider(t))
		endpoint, _ := startGateway(t, 200, fmt.Sprintf(`{"messages":[{"to":"+15555550100","body":"Hi","date_created":%q,%s}]}`, time.Now().Format(time.RFC1123Z), fields))
		c.AccountConfig = channels.AccountConfig{Endpoint: endpoint, AllowPrivate: true}
		want.Sent = true
		if got, err := openWithConfig(t, c).Lookup(t.Context(), newDelivery(t, "+15555550100", "Hi"), time.Now()); err != nil || got != want {
			t.Errorf("%s: got %+v, %v; want %+v", fields, got, err, want)
		}
	}
}
