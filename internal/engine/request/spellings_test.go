package request

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

func TestDedupeAddresses_SpellingsOfANumber(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ first, second, want string }{
		{"+447700900123", "+44 07700 900123", "+447700900123"},
		{"+44 07700 900123", "+44 7700 900123", "+44 7700 900123"},
		{"+5215555550100", "+525555550100", "+5215555550100"},
		{"+225 (0)1 23 45 67 89", "+2250123456789", "+225 (0)1 23 45 67 89"},
		{"+554188880142", "+5541988880142", "+5541988880142"},
		{"+5541988880142", "+554188880142", "+5541988880142"},
		{"+225123456789", "+2250123456789", "+2250123456789"},
	} {
		got, ignored := dedupeAddresses(notifier.ChannelSMS, []notifier.Address{{Value: tt.first}, {Value: tt.second}})
		if len(got) != 1 || got[0].Value != tt.want || len(ignored) > 0 {
			t.Errorf("%+v: got %d addresses, first %s, and ignored %v", tt, len(got), got[0].Value, ignored)
		}
	}
}

// Correcting the spelling of a number does not require "resend: any_address".
func TestResendAddress_SpellingsOfANumber(t *testing.T) {
	t.Parallel()
	r := newTestRules(t)
	r.Kinds[notifier.ChannelSMS] = fakeKind{notifier.ChannelSMS}
	for address, allowed := range map[string]bool{"+447700900123": true, "+447700900124": false} {
		got, err := r.resendAddress(&policy.Policy{}, &Original{Resend: Resend{Address: address},
			State: &notifier.DeliveryState{Channel: notifier.ChannelSMS}, Delivery: &notifier.Delivery{Address: notifier.Address{Value: "+44 07700 900123"}}})
		if (err == nil) != allowed || allowed && got.Value != address {
			t.Errorf("%s: got %s, %v", address, got.Value, err)
		}
	}
}

// The digests are those of release 0.6.0, whose stored requests must still be recognized.
func TestReplay_SpellingsOfANumber(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ number, request, resend string }{
		{"+44 07700 900123", "d62def83f19cef24", "441ae7539c70a047"},
		{"+225 (0)1 23 45 67 89", "4e85a72e631ecadf", "fd779442c7dda030"},
		{"+375 8 029 491 19 11", "d4f97716a468be6a", "b02da8187ff570ce"},
		{"+992 (0)01 23 4567", "0d0fd9ec26c94470", "5b36f537b6dd543e"},
	} {
		req := notifier.Request{To: map[notifier.Channel][]notifier.Address{notifier.ChannelSMS: {{Value: tt.number}, {Value: "+447700900123"}}}}
		if in, err := ReplayIntent(&req); err != nil || in.Parts["to"] != tt.request {
			t.Errorf("request to %s: got %s, %v, want %s", tt.number, in.Parts["to"], err, tt.request)
		}
		req = (&Original{Resend: Resend{Address: tt.number}}).Request()
		if in, err := ReplayIntent(&req); err != nil || in.Parts["data"] != tt.resend {
			t.Errorf("resend to %s: got %s, %v, want %s", tt.number, in.Parts["data"], err, tt.resend)
		}
	}
}
