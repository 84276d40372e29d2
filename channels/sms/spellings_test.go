package sms_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// The provider may list a message under another spelling than the one that it was sent to.
func TestLookup_SpellingsOfANumber(t *testing.T) {
	t.Parallel()
	since := time.Now()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"messages": [{"sid": "SM1", "to": "+447700900123", "body": "Hi", "status": "sent", "date_created": %q}]}`, since.Format(time.RFC1123Z))
	}))
	defer server.Close()
	c := simulatedAccount(startProvider(t))
	c.Endpoint = server.URL
	sender := openWithConfig(t, c)
	for number, want := range map[string]bool{"+44 07700 900123": true, "+44 07700 900124": false} {
		if found, err := sender.Lookup(t.Context(), newDelivery(t, number, "Hi"), since); err != nil || found.Sent != want {
			t.Errorf("%s: got %+v, %v, want sent: %v", number, found, err, want)
		}
	}
}
