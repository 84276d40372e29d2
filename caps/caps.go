// Package caps enforces frequency caps, which limit how many messages a recipient gets.
// A cap allows at most Limit sends in any sliding Window. Each send is stored with its
// time, so counts are exact.
//
// A unit is one counted send, identified by a string that the caller chooses. To spend a
// unit is to count it, and to refund it is to undo that. Several holders, such as the
// recipient's devices, can share a unit, so that a push to three phones counts once. A
// shared unit counts for one Window after its latest spend, or until every holder is
// refunded.
//
// Every method is safe to retry. A send that would exceed a cap is reported in a
// [Decision], not as an error. If the store loses its data, Fill restores the counts
// from the caller's records.
package caps

import (
	"errors"
	"fmt"
	"time"
)

// Cap limits the number of sends in a time window for one scope, such as one recipient's
// emails.
type Cap struct {
	// Name identifies the cap in a Decision.
	Name string
	// Key identifies the cap's counter. Caps with the same key share one counter.
	Key string
	// Slot is the sharding key, such as a recipient ID, that selects the Redis Cluster node
	// for the counter. All caps in one Spend call must have the same Slot. Caps that share a
	// Key must also share a Slot. All caps with an empty Slot are stored on one node.
	Slot string
	// Limit is the maximum number of sends within Window. It must be at least 1.
	Limit int
	// Window is how long a send counts toward Limit. A send of exactly this age no longer
	// counts.
	Window time.Duration
	// Large selects a counter whose calls take constant time, for limits of up to a million. It
	// must be the only cap in a call, and each of its units must have one holder. A send counts
	// for up to Window/64 longer than Window, and each Window has a counter of its own.
	Large bool
}

// Decision reports whether the frequency caps allow a send. Spend returns it.
type Decision struct {
	// Granted is true if the send is allowed and was counted against every cap. If it is
	// false, no counter changed.
	Granted bool
	// Denied is the name of the first cap, in the order given, that is full.
	Denied string
	// After is how long a denied send must wait until every cap allows it, assuming that no
	// other sends are counted or refunded meanwhile.
	After time.Duration
}

func checkUnit(unit, holder string, caps []Cap) error {
	if unit == "" {
		return errors.New("the unit (the ID of the message to count) is empty")
	}
	if holder == "" {
		return fmt.Errorf("unit %q: the holder (such as the device that receives the message) is empty", unit)
	}
	return checkCaps(caps)
}

func checkCaps(caps []Cap) error {
	for _, c := range caps {
		switch {
		case c.Slot != caps[0].Slot:
			return fmt.Errorf("cap %q: the sharding key %q differs from %q; all caps in a call must have the same Cap.Slot", c.Name, c.Slot, caps[0].Slot)
		case c.Large && len(caps) > 1:
			return fmt.Errorf("cap %q: a large cap must be the only one in a call", c.Name)
		case c.Key == "":
			return fmt.Errorf("cap %q: the counter key is empty", c.Name)
		case c.Limit < 1:
			return fmt.Errorf("cap %q: the limit is %d; it must be at least 1", c.Name, c.Limit)
		case c.Window <= 0:
			return fmt.Errorf("cap %q: the window is %s; it must be positive", c.Name, c.Window)
		}
	}
	return nil
}
