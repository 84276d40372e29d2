package request

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/policy"
	"github.com/notifier/notifier/templates"
)

var now = time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)

// fakeKind is a channel that rejects the address or name "bad" and the title "too long".
type fakeKind struct{ channel notifier.Channel }

func (k fakeKind) Channel() notifier.Channel { return k.channel }
func (fakeKind) SendTimeout() time.Duration  { return 20 * time.Second }
func (fakeKind) CheckAddress(a notifier.Address) error {
	if a.Value == "bad" {
		return &notifier.Error{Code: notifier.CodeInvalid, Field: "token", Message: "is bad"}
	}
	if a.Name == "bad" {
		return &notifier.Error{Code: notifier.CodeInvalid, Field: "name", Message: "is bad"}
	}
	return nil
}

func (fakeKind) Prepare(f map[string]any) (notifier.Content, error) {
	if f["title"] == "too long" {
		return nil, &notifier.Error{Code: notifier.CodePayloadTooLarge, Field: "title", Message: "is too long"}
	}
	return json.Marshal(f)
}

// fakeAccount is an account that rejects addresses with a secret.
type fakeAccount struct{ channels.Channel }

func (fakeAccount) CheckAddress(a notifier.Address) error {
	if a.Secret != "" {
		return &notifier.Error{Code: notifier.CodeInvalid, Field: "secret", Message: "there is none"}
	}
	return nil
}

func newTestRules(t testing.TB) *Rules {
	t.Helper()
	file := func(s string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(s)} }
	fsys := fstest.MapFS{
		"policies/news.yaml": file("order: send_first\nunsubscribe: true\nexpires_after: 2h\ndedupe_window: 48h\ndata: {n: {required: true}}\n" +
			"channels: [{channel: email}, {channel: apns, account: shop, collapse: \"news-{{.n}}\"}]\n" +
			"caps: [{name: daily, limit: 3, window: 24h, then: suppress}]\n"),
		"policies/quiet.yaml":         file("order: claim_first\ndata: {n: {}}\nchannels: [{channel: email, template: dated}]\nquiet_hours: {from: '22:00', to: '07:00', zone: UTC}\n"),
		"policies/dated.yaml":         file("order: claim_first\ndata: {n: {}}\nchannels: [{channel: email}]\n"),
		"templates/dated/email.yaml":  file("subject: \"{{if .n}}{{time .n}}{{else}}none{{end}}\"\ntext: hello\n"),
		"templates/news/email.yaml":   file("subject: \"{{.n}}\"\ntext: \"stop: {{.unsubscribe_url}}\"\n"),
		"templates/news/push.yaml":    file("title: \"{{.n}}\"\nbody: hello\n"),
		"templates/news/fr/push.yaml": file("title: \"{{.n}}\"\nbody: bonjour\n"),
	}
	policies, problems := policy.Load(fsys, "policies")
	all, more := templates.Load(fsys, "templates")
	for _, p := range append(problems, more...) {
		if !p.Warning {
			t.Fatal(p)
		}
	}
	return &Rules{
		Policies: policies, Templates: all, PublicURL: "https://notify.example.com",
		Kinds: map[notifier.Channel]channels.Kind{notifier.ChannelAPNs: fakeKind{notifier.ChannelAPNs}, notifier.ChannelEmail: fakeKind{notifier.ChannelEmail}},
		Accounts: map[notifier.Channel]map[string]channels.Channel{
			notifier.ChannelAPNs:  {"shop": fakeAccount{}, "other": fakeAccount{}},
			notifier.ChannelEmail: {"main": fakeAccount{}},
		},
		Access: map[notifier.Channel]AccountAccess{notifier.ChannelEmail: NewAccountAccess(map[string]AccountUse{"main": {}})},
	}
}

func newsRequest() notifier.Request {
	return notifier.Request{Tenant: "default", Key: "k", Type: "news", Recipient: "u_1", Data: map[string]any{"n": "42"},
		To: map[notifier.Channel][]notifier.Address{
			notifier.ChannelAPNs:  {{Value: "phone", RegisteredAt: now.Add(time.Hour)}},
			notifier.ChannelEmail: {{Value: "ann@example.com"}},
		}}
}

func wantError(t *testing.T, err error, code notifier.Code, field string) {
	t.Helper()
	var e *notifier.Error
	if !errors.As(err, &e) || e.Code != code || e.Field != field {
		t.Errorf("got the error %v, want %s at %q", err, code, field)
	}
}

// A delivery carries everything that sending needs, so later policy changes cannot affect it.
func TestIntent(t *testing.T) {
	t.Parallel()
	r, req := newTestRules(t), newsRequest()
	p := r.Policies.Policy("news")
	got, ignored, err := r.Intent(&req, now, now)
	if err != nil || len(ignored) > 0 {
		t.Fatalf("got ignored %q, %v, want none", ignored, err)
	}
	terms := notifier.Terms{Lease: p.Lease, SendTimeout: 20 * time.Second, Unknown: p.Unknown, RedisDown: p.RedisDown, Tombstone: p.Tombstone}
	of := func(ch notifier.Channel, account, address, content, collapse string) notifier.Delivery {
		d := notifier.Delivery{Tenant: "default", Key: "k", Type: "news", Recipient: "u_1", Order: notifier.OrderSendFirst,
			Lane: notifier.Lane{Channel: ch, Account: account, Priority: p.Priority}, Address: notifier.Address{Value: address},
			Content: notifier.Content(content), EffectKey: notifier.EffectKey("default", "k", ch, address), Terms: terms, ExpiresAt: now.Add(2 * time.Hour)}
		d.Terms.Retry, d.Terms.Caps = p.RetryFor(ch), p.CapsFor("default", "u_1", ch, req.Data)
		if d.CollapseID = collapse; collapse == "" {
			d.CollapseID = d.EffectKey
		}
		return d
	}
	mail := of(notifier.ChannelEmail, "main", "ann@example.com", `{"subject":"42","text":"stop: https://notify.example.com`+notifier.UnsubscribePath+channels.UnsubscribeSlot+`"}`, "")
	mail.Terms.Unsubscribe = "https://notify.example.com" + notifier.UnsubscribePath
	push := of(notifier.ChannelAPNs, "shop", "phone", `{"body":"hello","title":"42"}`, "news-42")
	push.Address.RegisteredAt = now // a future registration time is clamped
	mail.Terms.TemplateVersion, push.Terms.TemplateVersion = "a66ddcaf06b6cea7", "bb3849dedfd68756"
	want, err := ReplayIntent(&req)
	if err != nil {
		t.Fatal(err)
	}
	want.ReplayOnly = false
	want.Type, want.Recipient, want.Order, want.PolicyVersion = "news", "u_1", notifier.OrderSendFirst, p.Version
	want.KeepFor, want.ExpiresAt, want.Deliveries = 48*time.Hour, now.Add(2*time.Hour), []notifier.Delivery{mail, push}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

func TestIntent_Times(t *testing.T) {
	t.Parallel()
	r := newTestRules(t)
	const hour = time.Hour
	for _, tc := range []struct {
		name                string
		send, expires       time.Duration // from now; zero: not given
		wantSend, wantUntil time.Duration
		created             time.Duration
		field               string
		shortened           bool
	}{
		{name: "none", wantUntil: 2 * hour},
		{name: "sent later", send: hour, wantSend: hour, wantUntil: 3 * hour},
		{name: "to be sent before now", send: -hour, wantUntil: 2 * hour},
		{name: "400 days ahead", send: 400 * day, wantSend: 400 * day, wantUntil: 400*day + 2*hour},
		{name: "further ahead", send: 400*day + 1, field: "send_at"},
		{name: "expires sooner", expires: hour, wantUntil: hour},
		{name: "expires later than the policy has it", send: hour, expires: 4 * hour, wantSend: hour, wantUntil: 3 * hour, shortened: true},
		{name: "expired", expires: -1, field: "expires_at"},
		{name: "expires when it is sent", send: hour, expires: hour, field: "expires_at"},
		{name: "created earlier", created: -hour, wantUntil: hour},
		{name: "created in the future", created: hour, wantUntil: 2 * hour},
		{name: "created a lifetime ago", created: -2 * hour, field: "created_at"},
		{name: "created long ago, due later", created: -9 * hour, send: hour, wantSend: hour, wantUntil: 3 * hour},
		{name: "created long ago, recently due", created: -9 * hour, send: -hour, wantUntil: hour},
		{name: "created and due long ago", created: -9 * hour, send: -3 * hour, field: "created_at"},
		{name: "created after send_at", created: -hour, send: -9 * hour, wantUntil: hour},
		{name: "created earlier, expires_at too late", created: -hour, expires: 2 * hour, wantUntil: hour, shortened: true},
		{name: "expires_at does not revive", created: -3 * hour, expires: hour, field: "created_at"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			at := func(d time.Duration) time.Time {
				if d == 0 {
					return time.Time{}
				}
				return now.Add(d)
			}
			req := newsRequest()
			req.SendAt, req.ExpiresAt, req.CreatedAt = at(tc.send), at(tc.expires), at(tc.created)
			got, ignored, err := r.Intent(&req, now, now)
			if tc.field != "" {
				wantError(t, err, notifier.CodeInvalid, tc.field)
				if e, ok := errors.AsType[*notifier.Error](err); ok && e.Field == "created_at" && !strings.HasPrefix(e.Message, "the message expired") {
					t.Errorf("got %q, which relays do not recognize as an expiry", e.Message)
				}
				return
			}
			if err != nil || !got.SendAt.Equal(at(tc.wantSend)) || !got.ExpiresAt.Equal(at(tc.wantUntil)) || (len(ignored) == 1) != tc.shortened {
				t.Errorf("got %v, %v, ignored %q, %v; want %v, %v", got.SendAt, got.ExpiresAt, ignored, err, at(tc.wantSend), at(tc.wantUntil))
			}
		})
	}
}

// An error names the request's field or the template's file.
func TestIntent_Rejected(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		change func(*Rules, *notifier.Request)
		code   notifier.Code
		field  string
	}{
		{"an address that the channel does not take", func(_ *Rules, req *notifier.Request) {
			req.To = map[notifier.Channel][]notifier.Address{notifier.ChannelAPNs: {{}, {Value: "bad"}, {Value: "bad"}}}
		}, notifier.CodeInvalid, "to.apns[1].token"},
		{"a name that cannot be written, at an address that can be sent to", func(_ *Rules, req *notifier.Request) {
			req.To[notifier.ChannelEmail][0].Name = "bad"
		}, notifier.CodeInvalid, "to.email[0].name"},
		{"no address but empty ones", func(_ *Rules, req *notifier.Request) {
			req.To = map[notifier.Channel][]notifier.Address{notifier.ChannelAPNs: {{}, {Value: " "}}}
		}, notifier.CodeNoAddress, "to"},
		{"an address that the account does not reach", func(_ *Rules, req *notifier.Request) {
			req.To[notifier.ChannelEmail][0].Secret = "x"
		}, notifier.CodeInvalid, "to.email[0].secret"},
		{"an account that is not there", func(r *Rules, _ *notifier.Request) {
			delete(r.Accounts[notifier.ChannelAPNs], "shop")
		}, notifier.CodeInvalid, "to.apns[0].account"},
		{"a channel that is not there", func(r *Rules, _ *notifier.Request) {
			delete(r.Kinds, notifier.ChannelEmail)
		}, notifier.CodeInternal, ""},
		{"no templates", func(r *Rules, _ *notifier.Request) {
			r.Templates = new(templates.Set)
		}, notifier.CodeTemplateFailed, "type"},
		{"content that the channel does not take", func(_ *Rules, req *notifier.Request) {
			req.Data["n"] = "too long"
		}, notifier.CodePayloadTooLarge, "templates/news/push.yaml: title"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			r, req := newTestRules(t), newsRequest()
			tc.change(r, &req)
			_, _, err := r.Intent(&req, now, now)
			wantError(t, err, tc.code, tc.field)
		})
	}
}

// A duplicate, empty or invalid address does not affect the others.
func TestIntent_UnusualAddresses(t *testing.T) {
	t.Parallel()
	const apns, email = notifier.ChannelAPNs, notifier.ChannelEmail
	token := strings.Repeat("0a", 32)
	type to = map[notifier.Channel][]notifier.Address
	for _, tc := range []struct {
		name    string
		to      to
		want    []notifier.Address
		ignored []string
	}{
		{"one mailbox, two names", to{email: {{Value: "ann@a.b", Name: "Ann"}, {Value: "Ann@a.b ", Name: "AddEvidenceMany"}, {Value: "bob@a.b"}}},
			[]notifier.Address{{Value: "ann@a.b", Name: "Ann"}, {Value: "bob@a.b"}}, []string{"to.email[1]"}},
		{"one mailbox in two spellings", to{email: {{Value: "ann@bücher.example"}, {Value: "ann@xn--bcher-kva.example"}}},
			[]notifier.Address{{Value: "ann@bücher.example"}}, nil},
		{"one phone, two accounts", to{apns: {{Value: token, Account: "other", RegisteredAt: now.Add(-2)}, {Value: strings.ToUpper(token), Account: "shop", RegisteredAt: now.Add(-1)}}},
			[]notifier.Address{{Value: token, Account: "shop", RegisteredAt: now.Add(-1)}}, []string{"to.apns[0]"}},
		{"no address", to{apns: {{}, {Value: "phone"}}, email: {{Name: "Ann"}}}, []notifier.Address{{Value: "phone"}}, []string{"to.apns[0]", "to.email[0]"}},
		{"one that cannot be sent to", to{apns: {{Value: "bad"}}, email: {{Value: "ann@a.b"}}},
			[]notifier.Address{{Value: "ann@a.b"}, {Value: "bad"}}, []string{"to.apns[0]"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			req := newsRequest()
			req.To = tc.to
			in, ignored, err := newTestRules(t).Intent(&req, now, now)
			if err != nil {
				t.Fatal(err)
			}
			var got []notifier.Address
			for i := range in.Deliveries {
				d := &in.Deliveries[i]
				got = append(got, d.Address)
				if want := notifier.EffectKey("default", "k", d.Lane.Channel, d.Address.Value); d.EffectKey != want {
					t.Errorf("got the effect key %s, want that of the spelling in the request", d.EffectKey)
				}
			}
			if !slices.Equal(got, tc.want) || !slices.Equal(ignored, tc.ignored) {
				t.Errorf("got %d deliveries to %+v, ignored %q; want %+v, %q", len(got), got, ignored, tc.want, tc.ignored)
			}
		})
	}
}

func TestMessage_UsesLocale(t *testing.T) {
	t.Parallel()
	r := newTestRules(t)
	p := r.Policies.Policy("news")
	got, err := r.Message(p, &p.Channels[1], &notifier.Request{Locale: "fr-CA", Data: map[string]any{"n": "42"}})
	want := Message{File: "templates/news/fr/push.yaml", Version: "e5da3533b5a68bf1", Content: notifier.Content(`{"body":"bonjour","title":"42"}`), CollapseID: "news-42"}
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("got %v (-want +got):\n%s", err, d)
	}
}

// An unknown time zone is an error only if quiet hours or a template need it.
func TestIntent_TimeZone(t *testing.T) {
	t.Parallel()
	r := newTestRules(t)
	const tenOClock = "2026-03-14T10:00:00Z"
	intent := func(typ, zone, at string) (ledger.Intent, []string, error) {
		req := newsRequest()
		req.Type, req.TimeZone, req.Locale, req.Data["n"] = typ, zone, "en-GB", at
		return r.Intent(&req, now, now)
	}
	if in, _, err := intent("quiet", "GMT+05:30", tenOClock); err != nil || !strings.Contains(string(in.Deliveries[0].Content), "15:30") {
		t.Errorf("offset: got %+v, %v; want 15:30", in, err)
	}
	for _, zone := range []string{"Etc/Unknown", "Paris", "Local"} {
		if _, ignored, err := intent("dated", zone, ""); err != nil || !slices.Contains(ignored, "time_zone") {
			t.Errorf("%s, unused: got ignored %q, %v; want time_zone to be ignored", zone, ignored, err)
		}
		_, _, err := intent("quiet", zone, "")
		wantError(t, err, notifier.CodeInvalid, "time_zone")
		_, _, err = intent("dated", zone, tenOClock)
		wantError(t, err, notifier.CodeInvalid, "time_zone")
		_, _, err = intent("dated", zone, "not a time")
		wantError(t, err, notifier.CodeTemplateFailed, "templates/dated/email.yaml: subject")
	}
}
