package dashboard_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

func TestPossibilityList_MarksAndCountsDeliveries(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.addNotification(notifier.Notification{Type: "order_shipped", Recipient: "u_1", AcceptedAt: time.Now()},
		notifier.DeliveryState{Channel: "apns", State: "sent", PossibleEffects: 2},
		notifier.DeliveryState{Channel: "apns", State: "sent", PossibleEffects: 2},
		notifier.DeliveryState{Channel: "apns", State: "sent", PossibleEffects: 1},
		notifier.DeliveryState{Channel: "fcm", State: "sent", PossibleEffects: 1},
		notifier.DeliveryState{Channel: "sms", State: "unknown", PossibleEffects: 2},
		notifier.DeliveryState{Channel: "email", State: "dead"})
	s := newSite(f.config())
	type list struct {
		Title, Count, Labels string
		// Links are the ordinals of the deliveries that the marked channels open.
		Links []uint16
	}
	for query, want := range map[string]list{
		"": {"Notifications", "", "sms unknown; email failed; possibly duplicated or lost", nil},
		"possibly=duplicated": {"Possible duplicates", "3 deliveries of 1 notification on this page",
			"sms unknown; email failed; possibly duplicated: apns (2), sms", []uint16{1, 4}},
		"possibly=duplicated&state=sent,delivered": {"Possible duplicates", "2 deliveries of 1 notification on this page",
			"sms unknown; email failed; possibly duplicated: apns (2)", []uint16{1}},
		"possibly=lost": {"Possibly lost", "1 delivery of 1 notification on this page", "email failed; possibly lost: sms", []uint16{4}},
	} {
		page := s.get(t, "/notifications?"+query)
		var labels []string
		for _, label := range page.findElements("small") {
			if strings.Contains(attr(label, "class"), "flagged") {
				labels = append(labels, textOf(label))
			}
		}
		got := list{Title: page.text("h1"), Count: page.text("h2"), Labels: strings.Join(labels, "; ")}
		for _, a := range page.findElements("a") {
			_, fragment, _ := strings.Cut(attr(a, "href"), "#")
			if id, err := notifier.ParseDeliveryID(fragment); err == nil && strings.Contains(textOf(a), "possibly") {
				got.Links = append(got.Links, id.Ordinal)
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%q (-want +got):\n%s", query, diff)
		}
	}
}

func TestPossibilityList_NamesSingleChannelOnce(t *testing.T) {
	t.Parallel()
	for devices, want := range map[int]string{1: "", 2: "possibly lost: 2 deliveries"} {
		f := newFake(t)
		unknown := []notifier.DeliveryState{{Channel: "apns", State: "unknown", PossibleEffects: 1}}
		f.addNotification(notifier.Notification{Type: "order_shipped", Recipient: "u_1", AcceptedAt: time.Now()}, slices.Repeat(unknown, devices)...)
		page := newSite(f.config()).get(t, "/notifications?possibly=lost")
		var got string
		for _, label := range page.findElements("small") {
			if strings.Contains(attr(label, "class"), "flagged") {
				got += textOf(label)
			}
		}
		if row := page.text("tbody"); got != want || strings.Count(row, "apns") != 1 {
			t.Errorf("%d devices: got the row %q, want the label %q and one mention of the channel", devices, row, want)
		}
	}
}

func TestPossibilityList_Empty(t *testing.T) {
	t.Parallel()
	s := newSite(newFake(t).config())
	for query, want := range map[string]string{
		"possibly=lost&channel=sms&ended_since=2024-09-08T03:30:00Z": "/notifications?channel=sms&state=sending%2Cpending",
		"channel=sms": "",
	} {
		if got := s.get(t, "/notifications?"+query).link("Unfinished deliveries"); got != want {
			t.Errorf("%s: got the link %q, want %q", query, got, want)
		}
	}
}

// Only the overview's count of losses can exceed its list.
func TestPossibilityList_EmptyExplainsHigherCount(t *testing.T) {
	t.Parallel()
	s := newSite(newFake(t).config())
	for possibly, want := range map[string]bool{"lost": true, "duplicated": false} {
		text := s.get(t, "/notifications?possibly="+possibly).text("main")
		if got := strings.Contains(text, "The overview can count more"); got != want {
			t.Errorf("%s: got the explanation: %t, want %t", possibly, got, want)
		}
	}
}

func TestSearch_ShowsEndTimeInReadersZone(t *testing.T) {
	t.Parallel()
	s := newSite(newFake(t).config())
	s.cookies["notifier-zone"] = "America/Los_Angeles"
	for query, want := range map[string]string{
		"ended_since=2024-09-08T03:30:00Z": "Ended since 7 Sep 2024 20:30 PDT ×",
		"ended=2024-09-08T03:00:00Z":       "Ended 7 Sep 2024 20:00 – 21:00 PDT ×",
		"ended_since=yesterday":            "ended_since: yesterday ×",
	} {
		s.get(t, "/notifications?"+query).wantText(t, http.StatusOK, want)
	}
}
