package apns

import (
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/notifier/notifier"
)

// Every form of a success response counts as sent.
func TestSender_SuccessResponses(t *testing.T) {
	t.Parallel()
	says := func(status int, body string, cut int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", fmt.Sprint(len(body)))
			w.WriteHeader(status)
			io.WriteString(w, body[:len(body)-cut])
			if cut > 0 {
				_ = http.NewResponseController(w).Flush()
				panic(http.ErrAbortHandler)
			}
		}
	}
	for form, answer := range map[string]http.HandlerFunc{
		"without a body, and without an id": says(200, "", 0),
		"another success":                   says(202, "", 0),
		"no content":                        func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(204) },
		"a body":                            says(200, `{"reason":null,"apns-unique-id":7}`, 0),
		"a reason that would refuse":        says(200, `{"reason":"BadDeviceToken"}`, 0),
		"cut":                               says(200, `{"reason":""}`, 5),
		"cut before the body":               says(200, `{}`, 2),
		"after early hints":                 func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(103); w.WriteHeader(200) },
		"with a trailer": func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(200)
			w.Header().Set(http.TrailerPrefix+"X-A", "b")
		},
	} {
		t.Run(form, func(t *testing.T) {
			t.Parallel()
			a := startRecordingServer(t, answer)
			got := sendAttempt(t, a.newSender(t), newDelivery(t, map[string]any{"title": "Hello"}), 1)
			a.mu.Lock()
			defer a.mu.Unlock()
			if got.Outcome != notifier.OutcomeSent || len(a.requests) != 1 {
				t.Errorf("got %+v after %d requests, want sent after 1", got, len(a.requests))
			}
		})
	}
}
