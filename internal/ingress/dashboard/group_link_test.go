package dashboard

import (
	"net/url"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestGroup_ViewAllUsesTheGroupsFilter(t *testing.T) {
	t.Parallel()
	hour := time.Date(2026, 1, 31, 9, 0, 0, 0, time.UTC)
	now := hour.Add(72 * time.Hour)
	for name, g := range map[string]group{
		"unknown":       {UnresolvedGroup: ledger.UnresolvedGroup{State: notifier.StateUnknown}},
		"dead":          {UnresolvedGroup: ledger.UnresolvedGroup{State: notifier.StateDead}},
		"expired":       {UnresolvedGroup: ledger.UnresolvedGroup{State: notifier.StateExpired}},
		"capped":        {UnresolvedGroup: ledger.UnresolvedGroup{State: notifier.StateSuppressed, Reason: notifier.ReasonCapped}},
		"several hours": {UnresolvedGroup: ledger.UnresolvedGroup{State: notifier.StateRejected}, until: hour.Add(5 * time.Hour)},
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
