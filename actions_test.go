package notifier

import "testing"

func TestDeliveryState_Redrivable(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name  string
		state State
		order Order
		acts  []ActKind
		want  bool
	}{
		{"dead", StateDead, OrderClaimFirst, nil, true},
		{"dead, already redriven", StateDead, OrderSendFirst, []ActKind{ActRedrive}, false},
		{"unknown, send first", StateUnknown, OrderSendFirst, nil, true},
		{"unknown, claim first", StateUnknown, OrderClaimFirst, nil, false},
		{"unknown, claim first, resolved as not sent", StateUnknown, OrderClaimFirst, []ActKind{ActNotSent}, true},
		{"resolved as not sent, already redriven", StateUnknown, OrderClaimFirst, []ActKind{ActNotSent, ActRedrive}, false},
		{"sent", StateSent, OrderSendFirst, nil, false},
		{"cancelled", StateCancelled, OrderSendFirst, []ActKind{ActCancel}, false},
	} {
		d := DeliveryState{State: tc.state}
		for _, a := range tc.acts {
			d.Acts = append(d.Acts, ActView{Act: a})
		}
		if got := d.Redrivable(tc.order); got != tc.want {
			t.Errorf("%s: got %v, want %v", tc.name, got, tc.want)
		}
	}
}

// A redrive has its own claim key and counts separately against frequency caps. The original is unchanged.
func TestRedrive_HasSeparateClaimAndCapUnits(t *testing.T) {
	t.Parallel()
	first := Delivery{ID: DeliveryID{Notification: ID{1}}, Lane: Lane{Channel: ChannelSMS}, EffectKey: Child("x")}
	again, third := first, first
	again.ID.Ordinal, again.RedriveOf = 1, first.ID
	third.ID.Ordinal, third.RedriveOf = 2, again.ID
	claim := func(d *Delivery) string { return ClaimKey(d.EffectKey, d.ID, d.RedriveOf) }
	if got := claim(&first); got != first.EffectKey {
		t.Errorf("got the claim %q, want the effect key", got)
	}
	if got, want := first.CapUnit(2), CapUnit(first.ID.Notification, ChannelSMS, 2); got != want {
		t.Errorf("got the unit %q, want %q", got, want)
	}
	claims, units := map[string]bool{}, map[string]bool{}
	for _, d := range []*Delivery{&first, &again, &third} {
		claims[claim(d)], units[d.CapUnit(1)] = true, true
	}
	if len(claims) != 3 || len(units) != 3 {
		t.Errorf("got %d claims and %d units of three deliveries, want three each", len(claims), len(units))
	}
}
