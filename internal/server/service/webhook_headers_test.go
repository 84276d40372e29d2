package service_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestRotation_WebhookHeaders(t *testing.T) {
	t.Parallel()
	tokens := make(chan string, 1)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { tokens <- r.Header.Get("X-Token") }))
	defer receiver.Close()
	settings := func(origin, token string) string {
		return fmt.Sprintf("channels: {webhook: {out: {allow_private: true, secrets: {default: [whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw]}, "+
			"headers: {%q: {X-Token: %s}}}}}", origin, token)
	}
	n := startNode(t, settings(receiver.URL, "old"), "webhook")
	wantToken := func(want string) {
		t.Helper()
		n.expectResponse(`"state":"sent"`, postNotification, notificationJSON("claim_first", "k"+want, `"webhook": [{"url": "`+receiver.URL+`"}]`))
		if t.Failed() {
			t.FailNow()
		}
		if got := <-tokens; got != want {
			t.Errorf("got the token %q, want %q", got, want)
		}
	}
	wantToken("old")
	n.reload(settings(receiver.URL, "new"))
	wantToken("new")
	n.reload(settings("https://other.example", "new"))
	wantToken("")
}
