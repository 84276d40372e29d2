package suppression

import (
	"slices"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/policy"
)

func TestDescribeMessage_EarlierHops(t *testing.T) {
	t.Parallel()
	const route = `order: send_first
expires_after: 1h
route: first
channels:
  - {channel: email, account: mail, give_up_after: 1m}
  - {channel: sms, account: first, give_up_after: 1m}
  - {channel: sms, account: second, give_up_after: 1m}
  - {channel: sms, account: third}
`
	policies, problems := policy.Load(fstest.MapFS{"alert.yaml": {Data: []byte(route)}}, ".")
	if policies == nil {
		t.Fatal(problems)
	}
	access := request.NewAccountAccess(map[string]request.AccountUse{
		"first": {Backup: "third"}, "second": {Backup: "standby"}, "third": {}, "standby": {},
	})
	rules := &request.Rules{Policies: policies, Access: map[notifier.Channel]request.AccountAccess{notifier.ChannelSMS: access}}
	for _, tc := range []struct {
		name, typ, account string
		fallback           bool
		want               []string
	}{
		{"first SMS hop", "alert", "first", false, nil},
		{"earlier hop whose backup has its own messages", "alert", "second", true, []string{"first"}},
		{"earlier hop with a standby", "alert", "third", true, []string{"first", "second", "standby"}},
		{"address that names its account", "alert", "second", false, nil},
		{"account removed from the route", "alert", "former", true, nil},
		{"deleted type", "former", "second", true, nil},
	} {
		d := &notifier.Delivery{
			Type:  tc.typ,
			Lane:  notifier.Lane{Channel: notifier.ChannelSMS, Account: tc.account},
			Terms: notifier.Terms{Hop: 2, Fallback: tc.fallback},
		}
		var got []string
		for _, hop := range describeMessage(rules, d, "").earlierHops {
			got = append(got, hop.account)
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}
