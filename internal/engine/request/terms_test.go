package request

import (
	"fmt"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/policy"
)

// rulesWith returns the test rules with other policies, by type.
func rulesWith(t *testing.T, policies map[string]string) *Rules {
	t.Helper()
	fsys := fstest.MapFS{}
	for typ, text := range policies {
		fsys[typ+".yaml"] = &fstest.MapFile{Data: []byte("order: send_first\nunsubscribe: true\nexpires_after: 24h\ndata: {n: {required: true}}\n" + text)}
	}
	set, problems := policy.Load(fsys, ".")
	for _, p := range problems {
		if !p.Warning {
			t.Fatal(p)
		}
	}
	r := newTestRules(t)
	r.Policies, r.Accounts[notifier.ChannelEmail]["keyed"] = set, keyedAccount{}
	return r
}

type keyedAccount struct{ fakeAccount }

func (keyedAccount) KeyWindow() (time.Duration, string) { return time.Hour, "scope" }

func mustIntent(t *testing.T, r *Rules, req notifier.Request) ledger.Intent {
	t.Helper()
	in, _, err := r.Intent(&req, now, now)
	if err != nil {
		t.Fatal(err)
	}
	return in
}

const emailOnly = "channels: [{channel: email, account: keyed, template: news}]\n"

func TestIntent_Route(t *testing.T) {
	t.Parallel()
	r := rulesWith(t, map[string]string{"news": `route: first
channels:
  - {channel: apns, account: shop, give_up_after: 1s}
  - {channel: email, account: main, give_up_after: 2s}
  - {channel: email, account: keyed}`})
	type to = []notifier.Address
	for name, tc := range map[string]struct {
		push, email to
		want        []string
	}{
		"all hops":                    {to{{Value: "a"}, {Value: "b"}}, to{{Value: "c"}}, []string{"1 shop 1s", "1 shop 1s", "2 main 2s", "3 keyed 0s"}},
		"first hop missing":           {nil, to{{Value: "c"}}, []string{"1 main 2s", "2 keyed 0s"}},
		"single hop":                  {to{{Value: "a"}}, nil, []string{"0 shop 0s"}},
		"address names its account":   {to{{Value: "a"}}, to{{Value: "c", Account: "main"}}, []string{"1 shop 1s", "2 main 0s"}},
		"hop without a valid address": {to{{Value: "a"}}, to{{Value: "bad"}}, []string{"0 shop 0s"}},
		"malformed address":           {nil, to{{Value: "bad"}, {Value: "c"}}, []string{"1 main 2s", "1 main 2s", "2 keyed 0s"}},
	} {
		req := newsRequest()
		req.To[notifier.ChannelAPNs], req.To[notifier.ChannelEmail] = tc.push, tc.email
		in := mustIntent(t, r, req)
		var got []string
		keys, units := map[string]bool{}, map[string]bool{}
		for _, d := range in.Deliveries {
			got = append(got, fmt.Sprintf("%d %s %s", d.Terms.Hop, d.Lane.Account, d.Terms.GiveUpAfter))
			keys[d.EffectKey], units[d.CapUnit(1)] = true, true
		}
		if diff := cmp.Diff(tc.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
		if hops := max(lastHop(in.Deliveries), 1); len(keys) != len(got) || len(units) != hops {
			t.Errorf("%s: got %d effect keys and %d cap units for %v", name, len(keys), len(units), got)
		}
	}
}

func TestIntent_EntityScope(t *testing.T) {
	t.Parallel()
	r := rulesWith(t, map[string]string{"news": emailOnly + "sequence: s", "shared": emailOnly + "sequence: s", "separate": emailOnly})
	base := newsRequest()
	base.Entity, base.Version = "order-42", 1
	first := mustIntent(t, r, base)
	for name, change := range map[string]func(*notifier.Request){
		"same":      func(r *notifier.Request) { r.Type, r.Key, r.Version = "shared", "x", 2 },
		"type":      func(r *notifier.Request) { r.Type = "separate" },
		"tenant":    func(r *notifier.Request) { r.Tenant = "x" },
		"recipient": func(r *notifier.Request) { r.Recipient = "x" },
		"entity":    func(r *notifier.Request) { r.Entity = "x" },
	} {
		req := base
		change(&req)
		in := mustIntent(t, r, req)
		if same := in.Entity == first.Entity; same != (name == "same") || in.Version != req.Version {
			t.Errorf("%s: got same entity %v, version %d", name, same, in.Version)
		}
	}
}

func TestIntent_QuietHoursAndKeyWindow(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]notifier.Terms{
		"": {},
		"quiet_hours: {from: 1:00, to: 2:00, zone: UTC}": {Quiet: notifier.QuietHours{From: 60, To: 120, Zone: "Asia/Tokyo"}},
		"unknown: resend_keyed":                          {KeyWindow: time.Hour, KeyScope: "scope"},
	} {
		req := newsRequest()
		req.TimeZone = "Asia/Tokyo"
		in := mustIntent(t, rulesWith(t, map[string]string{"news": emailOnly + text}), req)
		got := in.Deliveries[0].Terms
		if got.Quiet != want.Quiet || got.KeyWindow != want.KeyWindow || got.KeyScope != want.KeyScope {
			t.Errorf("%q: got %+v, want %+v", text, got, want)
		}
	}
}

func TestCapCounters(t *testing.T) {
	t.Parallel()
	const daily = "caps:\n- {name: daily, limit: 3, window: 24h}\n"
	r := rulesWith(t, map[string]string{"news": emailOnly + daily + "- {name: each, per: [recipient, n], limit: 1, window: 1h}", "other": emailOnly + daily})
	for want, q := range map[string]notifier.CapQuery{
		"daily[news other][] each[news][n] ": {},
		"daily[other][] ":                    {Types: []string{"o*"}},
		"daily[news][] each[news][] ":        {Type: "news", Data: map[string]string{"n": "42"}},
	} {
		q.Recipient = "u_1"
		usage, _, err := r.CapCounters(q)
		got := ""
		for _, u := range usage {
			got += fmt.Sprintf("%s%v%v ", u.Name, u.Types, u.Missing)
		}
		if got != want || err != nil {
			t.Errorf("%+v: got %q, %v; want %q", q, got, err, want)
		}
	}
	_, caps, _ := r.CapCounters(notifier.CapQuery{Tenant: "default", Recipient: "u_1", Data: map[string]string{"n": "42"}})
	if diff := cmp.Diff(mustIntent(t, r, newsRequest()).Deliveries[0].Terms.Caps, caps); diff != "" {
		t.Errorf("counters (-spent +read):\n%s", diff)
	}
	_, _, err := r.CapCounters(notifier.CapQuery{Type: "missing"})
	wantError(t, err, notifier.CodeUnknownType, "type")
	_, _, err = r.CapCounters(notifier.CapQuery{Data: map[string]string{"m": "1"}})
	wantError(t, err, notifier.CodeInvalid, "data.m")
}
