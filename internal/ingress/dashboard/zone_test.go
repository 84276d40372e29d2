package dashboard_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestTimeZone(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.addNotification(notifier.Notification{Type: "receipt", Recipient: "u_1", AcceptedAt: time.Date(2024, 9, 8, 3, 30, 0, 0, time.UTC)},
		notifier.DeliveryState{Channel: notifier.ChannelEmail, State: notifier.StateSent})
	s := newSite(f.config())
	for zone, want := range map[string]string{
		"America/Los_Angeles": "7 Sep 2024 20:30 PDT",
		"Asia/Kathmandu":      "8 Sep 2024 09:15 UTC+0545",
		"Local":               "8 Sep 2024 03:30 UTC",
		"":                    "8 Sep 2024 03:30 UTC",
	} {
		s.cookies["notifier-zone"] = zone
		shown := s.get(t, "/notifications?q=u_1").findElements("time")[0]
		if textOf(shown) != want || attr(shown, "title") != "2024-09-08T03:30:00Z" {
			t.Errorf("%q: got %q with the tooltip %q, want %q and UTC", zone, textOf(shown), attr(shown, "title"), want)
		}
		// A link selects the same day in every browser. Santiago skipped midnight on 8 September.
		for query, rows := range map[string]int{
			"day=2024-09-07": 0, "day=2024-09-07&zone=America/Santiago": 1,
			"day=2024-09-08": 1, "day=2024-09-08&zone=America/Santiago": 0,
		} {
			if got := s.get(t, "/notifications?"+query).countRows(); got != rows {
				t.Errorf("%q, %s: got %d rows, want %d", zone, query, got, rows)
			}
		}
	}
	s.get(t, "/notifications?day=2024-09-08&zone=Mars").wantText(t, http.StatusOK, "Zone: must be a time zone such as")
}
