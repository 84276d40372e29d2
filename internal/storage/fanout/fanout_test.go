package fanout

import "testing"

// Fan-out IDs and member keys must not change, or a rerun after an upgrade notifies everyone again.
func TestKeysAreStable(t *testing.T) {
	const want = "fan_ce3c2399dd468c81f1609b11e887e748/e1453b45eedce554a26c45d0592c435510b01826229bebe689de5bfcb4ce4274"
	if got := MemberKey(ID("shop", "k"), "ann"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
