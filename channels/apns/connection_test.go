package apns

import (
	"fmt"
	"net/http"
	"sync"
	"testing"

	"github.com/notifier/notifier"
)

// After APNs rejects a team or topic, it keeps rejecting it on that connection, so later deliveries need a new one.
// Device errors and throttling keep the connection.
func TestSender_RetiresConnection(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		status int
		reason string
		left   bool
	}{
		{403, "InvalidProviderToken", true},
		{400, "TopicDisallowed", true},
		{400, "BadTopic", true},
		{403, "UnrelatedKeyIdInToken", true},
		{403, "ExpiredProviderToken", true}, // for a new token
		{403, "", true},
		{503, "Shutdown", true},
		{400, "BadDeviceToken", false},
		{400, "DeviceTokenNotForTopic", false},
		{410, "Unregistered", false},
		{429, "TooManyRequests", false},
		{500, "InternalServerError", false},
	} {
		t.Run(fmt.Sprint(test.status, test.reason), func(t *testing.T) {
			t.Parallel()
			var mu sync.Mutex
			var tied string // the connection that received the error
			a := startRecordingServer(t, func(w http.ResponseWriter, r *http.Request) {
				mu.Lock()
				defer mu.Unlock()
				if tied == "" {
					tied = r.RemoteAddr
				}
				if tied == r.RemoteAddr {
					w.WriteHeader(test.status)
					fmt.Fprintf(w, `{"reason":%q}`, test.reason)
				}
			})
			s, d := a.newSender(t), newDelivery(t, map[string]any{"title": "T"})
			if got := sendAttempt(t, s, d, 1); got.Outcome == notifier.OutcomeSent {
				t.Fatalf("got %+v, want it refused", got)
			}
			if got := sendAttempt(t, s, d, 2); (got.Outcome == notifier.OutcomeSent) != test.left {
				t.Errorf("the next attempt: got %+v, want it on another connection: %v", got, test.left)
			}
		})
	}
}
