package feed

import (
	"errors"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// chainKey returns the key of the nth resend in a chain. Notification n+1 has that key, and notification 1 is the original.
func chainKey(n byte) string {
	if n == 0 {
		return "order-1"
	}
	return reach.ResendKey(notifier.DeliveryID{Notification: notifier.ID{n}}, "again")
}

func newEvent(key, typ string) notifier.Event {
	e := notifier.Event{Type: typ}
	SetKey(&e, key, false)
	return e
}

func TestLinkResends_OriginalKey(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name      string
		resends   byte
		typ       string
		want      string
		wantReads int
	}{
		{"not a resend", 0, "receipt", "", 0},
		{"resend", 1, "receipt", "order-1", 1},
		{"longest chain", maxResendChain, "receipt", "order-1", maxResendChain},
		{"chain that is too long", maxResendChain + 1, "receipt", "", maxResendChain},
		{"original deleted or of another type", 2, "alert", "", 1},
	} {
		reads := -1 // the second event needs one
		events := []notifier.Event{newEvent("other", ""), newEvent(chainKey(1), "receipt"), newEvent(chainKey(c.resends), c.typ)}
		err := LinkResends(events, func(typ string, id notifier.ID) (string, error) {
			reads++
			if typ != "receipt" {
				return "", nil
			}
			return chainKey(id[0] - 1), nil
		})
		got := events[2]
		if err != nil || got.OriginalKey != c.want || reads != c.wantReads {
			t.Errorf("%s: got %q and %v after %d reads, want %q after %d", c.name, got.OriginalKey, err, reads, c.want, c.wantReads)
		}
		if want := (notifier.ID{c.resends}); got.ResendOf.Notification != want {
			t.Errorf("%s: got a resend of %v, want %v", c.name, got.ResendOf.Notification, want)
		}
	}
}

func TestLinkResends_FailedQuery(t *testing.T) {
	t.Parallel()
	failure := errors.New("connection lost")
	err := LinkResends([]notifier.Event{newEvent(chainKey(1), "")}, func(string, notifier.ID) (string, error) { return "", failure })
	if !errors.Is(err, failure) {
		t.Errorf("got %v, want %v", err, failure)
	}
}
