package dashboard

import (
	"net/url"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

func TestGroup_ViewAllUsesTheGroupsFilter(t *testing.T) {
	t.Parallel()
	hour := time.Date(2026, 1, 31, 9, 0, 0, 0, time.UTC)
	now := hour.Add(72 * time.Hour)
	for name, g := range map[string]group{
		"unknown":       {ToSettle: notifier.ToSettle{State: notifier.StateUnknown}},
		"dead":          {ToSettle: notifier.ToSettle{State: notifier.StateDead}},
		"expired":       {ToSettle: notifier.ToSettle{State: notifier.StateExpired}},
		"capped":        {ToSettle: notifier.ToSettle{State: notifier.StateSuppressed, Reason: notifier.ReasonCapped}},
		"several hours": {ToSettle: notifier.ToSettle{State: notifier.StateRejected}, until: hour.Add(5 * time.Hour)},
	} {
		t.Run(name, func(t *testing.T) {
			g.Type = "receipt"
			g.Channel = notifier.ChannelEmail
			g.Account = "main"
			g.Hour = hour
			viewAll, err := url.Parse(g.SearchPath())
			if err != nil {
				t.Fatal(err)
			}
			q := viewAll.Query()
			got, _, err := parseFilter(q, now)
			if diff := cmp.Diff(*g.filter(), got); err != nil || diff != "" {
				t.Errorf("error %v, filter (-group +link):\n%s", err, diff)
			}

			// The group ended before this range starts, so its time limit would make the search invalid.
			q.Set("within", "24h")
			got, _, err = parseFilter(q, now)
			if err != nil || !got.Until.IsZero() {
				t.Errorf("narrowed to a day: got the limit %v and error %v, want neither", got.Until, err)
			}
		})
	}
}
