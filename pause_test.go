package notifier_test

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestPause_MatchesAndCovers(t *testing.T) {
	t.Parallel()
	d := &notifier.Delivery{
		Tenant: "shop", Type: "digest", Order: notifier.OrderClaimFirst,
		Lane: notifier.Lane{Channel: notifier.ChannelEmail, Account: "main", Priority: notifier.PriorityBulk},
	}
	for name, tc := range map[string]struct {
		p                        notifier.Pause
		matches, covers, selects bool
	}{
		"everything":              {notifier.Pause{}, true, true, false},
		"the type":                {notifier.Pause{Type: "digest"}, true, false, true},
		"another type":            {notifier.Pause{Type: "code"}, false, false, true},
		"the channel":             {notifier.Pause{Channel: notifier.ChannelEmail}, true, true, true},
		"another channel":         {notifier.Pause{Channel: notifier.ChannelAPNs}, false, false, true},
		"the account":             {notifier.Pause{Account: "main"}, true, true, true},
		"channel and account":     {notifier.Pause{Channel: notifier.ChannelEmail, Account: "main"}, true, true, true},
		"another account":         {notifier.Pause{Channel: notifier.ChannelEmail, Account: "bulk"}, false, false, true},
		"the tenant":              {notifier.Pause{Tenant: "shop"}, true, false, true},
		"another tenant":          {notifier.Pause{Tenant: "bank"}, false, false, true},
		"the order":               {notifier.Pause{Order: notifier.OrderClaimFirst}, true, false, true},
		"the other order":         {notifier.Pause{Order: notifier.OrderSendFirst}, false, false, true},
		"all selectors":           {notifier.Pause{Type: "digest", Channel: notifier.ChannelEmail, Account: "main", Tenant: "shop"}, true, false, true},
		"all selectors, but one":  {notifier.Pause{Type: "digest", Channel: notifier.ChannelEmail, Account: "main", Tenant: "bank"}, false, false, true},
		"type within the channel": {notifier.Pause{Type: "digest", Channel: notifier.ChannelEmail}, true, false, true},
	} {
		if got := tc.p.Matches(d); got != tc.matches {
			t.Errorf("%s: matches: got %v, want %v", name, got, tc.matches)
		}
		if got := tc.p.Covers(d.Lane.Channel, d.Lane.Account); got != tc.covers {
			t.Errorf("%s: covers: got %v, want %v", name, got, tc.covers)
		}
		if got := tc.p.Selects(); got != tc.selects {
			t.Errorf("%s: selects: got %v, want %v", name, got, tc.selects)
		}
	}
}

func TestPauseID(t *testing.T) {
	t.Parallel()
	a, b := notifier.PauseID(notifier.ID{15: 1}), notifier.PauseID(notifier.ID{15: 2})
	if a == b || !strings.HasPrefix(a, notifier.PausePrefix) || strings.ToLower(a) != a {
		t.Errorf("got %s and %s", a, b)
	}
}

func TestPause_MatchesAfterARestore(t *testing.T) {
	t.Parallel()
	since := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	before, after := since.Add(-time.Second), since.Add(time.Second)
	p := notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound, Since: since}
	high := notifier.Lane{Priority: notifier.PriorityHigh}
	for name, tc := range map[string]struct {
		d    notifier.Delivery
		want bool
	}{
		"earlier claim_first":               {notifier.Delivery{Order: notifier.OrderClaimFirst, AcceptedAt: before, Lane: high}, true},
		"later claim_first":                 {notifier.Delivery{Order: notifier.OrderClaimFirst, AcceptedAt: after}, true},
		"earlier send_first":                {notifier.Delivery{Order: notifier.OrderSendFirst, AcceptedAt: before}, true},
		"later send_first":                  {notifier.Delivery{Order: notifier.OrderSendFirst, AcceptedAt: after}, false},
		"being accepted":                    {notifier.Delivery{Order: notifier.OrderSendFirst}, false},
		"earlier, but urgent":               {notifier.Delivery{Order: notifier.OrderSendFirst, AcceptedAt: before, Lane: high}, false},
		"earlier, with a code":              {notifier.Delivery{Order: notifier.OrderSendFirst, AcceptedAt: before, Terms: notifier.Terms{Secret: true, ShortLived: true}}, false},
		"earlier, with a long-lived secret": {notifier.Delivery{Order: notifier.OrderSendFirst, AcceptedAt: before, Terms: notifier.Terms{Secret: true}}, true},
	} {
		if got := p.Matches(&tc.d); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}
