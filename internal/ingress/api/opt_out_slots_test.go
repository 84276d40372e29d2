package api

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/peers"
)

const stopReplyForm = "Body=STOP&MessageSid=SM1&SmsStatus=received"

// postCallback returns the status of a callback. Unlike doRequest, it does not validate the response against
// openapi.json, which describes the TwiML response to a reply only in prose.
func postCallback(h http.Handler, path, body, signature string) int {
	r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(body))
	r.Header.Set(twilioSignatureHeader, signature)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Code
}

func TestSlots_ReservedOnlyForOptOuts(t *testing.T) {
	t.Parallel()
	const statusForm = "MessageStatus=delivered&SmsStatus=delivered"
	s, _ := newUnsubscribeAPI(func(c *Config) { c.Receiver = &fakeReceiver{} })
	s.Handler.(*handler).receiptSlots = make(calls.Slots) // none is free
	for _, tc := range []struct {
		name, path, body, signature string
		want                        int
	}{
		{"STOP", "/v1/receipts/sms.main", stopReplyForm, "abc", http.StatusOK},
		{"START over RCS", "/v1/receipts/sms.main", "SmsStatus=received&From=rcs%3A%2B15555550100&Body=START", "abc", http.StatusOK},
		{"one-click unsubscribe", notifier.UnsubscribePath + knownLink, "List-Unsubscribe=One-Click", "", http.StatusOK},
		{"unsubscribe page", notifier.UnsubscribePath + knownLink, pageField + "=page", "", http.StatusOK},
		{"Twilio receipt", "/v1/receipts/sms.main?delivery=dlv_1", statusForm, "abc", http.StatusServiceUnavailable},
		{"Twilio receipt for a gateway", "/v1/receipts/sms.whatsapp?t=abc", statusForm, "abc", http.StatusServiceUnavailable},
		{"reply without a signature", "/v1/receipts/sms.main", stopReplyForm, "", http.StatusServiceUnavailable},
		{"email events", "/v1/receipts/email.main", "[]", "", http.StatusServiceUnavailable},
	} {
		if got := postCallback(s.Handler, tc.path, tc.body, tc.signature); got != tc.want {
			t.Errorf("%s: got %d, want %d", tc.name, got, tc.want)
		}
	}
}

func TestSlots_OptOutsUseSharedAndReservedSlots(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ledger := make(blockedReceiver)
		s := newTestAPI(func(c *Config) { c.Receiver = ledger })
		reply := func(want int) {
			if got := postCallback(s.Handler, "/v1/receipts/sms.main", stopReplyForm, "abc"); got != want {
				t.Errorf("got %d, want %d", got, want)
			}
		}
		for range maxReceipts + reservedForOptOuts {
			go reply(http.StatusOK)
		}
		synctest.Wait()
		reply(http.StatusServiceUnavailable)
		close(ledger)
		synctest.Wait()
		if held := len(s.Handler.(*handler).optOutSlots); held != 0 {
			t.Errorf("%d reserved slots were not released", held)
		}
	})
}

// Otherwise, a load balancer would run out of connections before an opt-out or a health check could arrive.
func TestSlots_FitTheConnectionsOfOneAddress(t *testing.T) {
	t.Parallel()
	if all := maxInFlight + calls.UrgentSlots + maxReceipts + reservedForOptOuts; all >= peers.MaxPerAddress {
		t.Errorf("got %d slots, want fewer than %d", all, peers.MaxPerAddress)
	}
}
