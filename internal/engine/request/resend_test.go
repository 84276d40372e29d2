package request

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/storage/reach"
)

// sentOriginal returns a sent email with a Cc list, a file, and the quiet hours of Tokyo.
func sentOriginal(t *testing.T) *Original {
	t.Helper()
	req := newsRequest()
	req.TimeZone, req.Attachments = "Asia/Tokyo", []notifier.Attachment{{Filename: "a.txt", ContentType: "text/plain", Content: []byte("a")}}
	req.To[notifier.ChannelEmail] = []notifier.Address{{Value: "ann@example.com", Name: "Ann", Role: notifier.RoleTo}, {Value: "cy@example.com", Role: notifier.RoleCc}}
	in := mustIntent(t, rulesWith(t, map[string]string{"news": emailOnly + `attachments: {max_bytes: 1}
quiet_hours: {from: 1:00, to: 2:00, zone: UTC}
caps: [{name: each, per: [recipient, n], limit: 2, window: 1h}, {name: old, scope: address, limit: 2, window: 1h}]`}), req)
	d := &in.Deliveries[0]
	d.Terms.Hop, d.Terms.Fanout = 2, true
	return &Original{Resend: Resend{Tenant: "default", ID: notifier.DeliveryID{Ordinal: 1}, Key: "ticket"}, Type: "news", Recipient: "u_1", Delivery: d, Attachments: in.Attachments,
		State: &notifier.DeliveryState{Channel: notifier.ChannelEmail, Account: "keyed", State: notifier.StateDelivered}}
}

func TestResendIntent(t *testing.T) {
	t.Parallel()
	r := rulesWith(t, map[string]string{"news": "channels: [{channel: email}]\nresend: any_address\npriority: high\ncaps: [{name: new, scope: address, limit: 2, window: 1h}]"})
	for address, want := range map[string]notifier.Address{
		"": {Value: "ann@example.com", Name: "Ann"}, "Ann@Example.com": {Value: "ann@example.com", Name: "Ann"}, "anne@example.com": {Value: "anne@example.com"},
	} {
		o := sentOriginal(t)
		o.Address = address
		o.Delivery.Terms.TemplateVersion = "of the original"
		in, err := r.ResendIntent(o, now, now)
		if err != nil || len(in.Deliveries) != 1 {
			t.Fatalf("%q: got %+v, %v", address, in, err)
		}
		d, stored := in.Deliveries[0], o.Delivery
		for what, pair := range map[string][2]any{
			"address":     {d.Address, want},
			"original":    {reach.ResendOf(in.Key), o.ID},
			"recipient":   {in.Recipient, "u_1"},
			"lane":        {d.Lane, notifier.Lane{Channel: notifier.ChannelEmail, Account: "keyed", Priority: notifier.PriorityHigh}},
			"content":     {string(d.Content), `{"subject":"42","text":"stop: https://notify.example.com/unsubscribe/` + channels.UnsubscribeSlot + `"}`},
			"attachments": {in.Attachments, o.Attachments},
			"template":    {d.Terms.TemplateVersion, "of the original"},
			"quiet hours": {d.Terms.Quiet, stored.Terms.Quiet},
			"caps":        {[]any{len(d.Terms.Caps), d.Terms.Caps[0], d.Terms.Caps[1].Name}, []any{2, stored.Terms.Caps[0], "new"}},
			"flags":       {[]any{d.Terms.Hop, d.Terms.Fanout, d.Terms.Attachments, in.ReplayOnly}, []any{0, false, true, false}},
			"expiry":      {d.ExpiresAt, now.Add(24 * time.Hour)},
			"same effect": {d.EffectKey == stored.EffectKey, false},
		} {
			if diff := cmp.Diff(pair[1], pair[0]); diff != "" {
				t.Errorf("%q: %s (-want +got):\n%s", address, what, diff)
			}
		}
	}
}

func TestResendIntent_Refusals(t *testing.T) {
	t.Parallel()
	const allowed, conflict = notifier.Code(""), notifier.CodeStateConflict
	ended := func(state notifier.State, reason notifier.Reason, cause notifier.SuppressionCause) func(*Original) {
		return func(o *Original) { o.State.State, o.State.Reason, o.State.Cause = state, reason, cause }
	}
	for name, tc := range map[string]struct {
		policy string
		change func(*Original)
		code   notifier.Code
		field  string
	}{
		"bounced":            {emailOnly, ended(notifier.StateRejected, notifier.ReasonInvalidAddress, ""), allowed, ""},
		"bounced before":     {emailOnly, ended(notifier.StateSuppressed, notifier.ReasonSuppression, notifier.CauseInvalidAddress), allowed, ""},
		"STOP":               {emailOnly, ended(notifier.StateRejected, notifier.ReasonInvalidAddress, notifier.CauseStop), conflict, ""},
		"unsubscribed":       {emailOnly, ended(notifier.StateSuppressed, notifier.ReasonSuppression, notifier.CauseUnsubscribe), conflict, ""},
		"unknown":            {emailOnly, ended(notifier.StateUnknown, notifier.ReasonReplyLost, ""), conflict, ""},
		"pending":            {emailOnly, ended(notifier.StatePending, notifier.ReasonDue, ""), conflict, ""},
		"push":               {"channels: [{channel: apns}]", func(o *Original) { o.State.Channel, o.State.Account = notifier.ChannelAPNs, "shop" }, conflict, ""},
		"secret":             {emailOnly, func(o *Original) { o.Delivery.Terms.Secret = true }, conflict, ""},
		"versioned":          {emailOnly, func(o *Original) { o.Delivery.Terms.Versioned = true }, conflict, ""},
		"erased content":     {emailOnly, func(o *Original) { o.Delivery.Content = nil }, conflict, ""},
		"erased attachments": {emailOnly, func(o *Original) { o.Attachments = nil }, conflict, ""},
		"removed type":       {emailOnly, func(o *Original) { o.Type = "gone" }, conflict, ""},
		"removed channel":    {"channels: [{channel: apns}]", func(*Original) {}, conflict, ""},
		"removed account":    {emailOnly, func(o *Original) { o.State.Account = "gone" }, conflict, ""},
		"never":              {emailOnly + "resend: never", func(*Original) {}, conflict, ""},
		"another address":    {emailOnly, func(o *Original) { o.Address = "eve@example.com" }, conflict, "address"},
		"invalid address":    {emailOnly + "resend: any_address", func(o *Original) { o.Address = "bad" }, notifier.CodeInvalid, "address"},
	} {
		t.Run(name, func(t *testing.T) {
			o := sentOriginal(t)
			tc.change(o)
			_, err := rulesWith(t, map[string]string{"news": tc.policy}).ResendIntent(o, now, now)
			if tc.code != allowed {
				wantError(t, err, tc.code, tc.field)
			} else if err != nil {
				t.Error(err)
			}
		})
	}
	restricted := rulesWith(t, map[string]string{"news": emailOnly})
	restricted.Access[notifier.ChannelEmail] = NewAccountAccess(map[string]AccountUse{"keyed": {Tenants: &[]string{"other"}}})
	_, err := restricted.ResendIntent(sentOriginal(t), now, now)
	wantError(t, err, conflict, "")
}
