package reach_test

import (
	"fmt"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

func TestPossibilities(t *testing.T) {
	t.Parallel()
	type delivery = notifier.DeliveryState
	id := notifier.ID{1}
	original := notifier.DeliveryID{Notification: id}
	const sent, unknown = notifier.StateSent, notifier.StateUnknown
	notSent := []notifier.ActView{{Act: notifier.ActNotSent}}
	receipt := func(s notifier.State) []notifier.ReceiptView { return []notifier.ReceiptView{{State: s}} }
	for name, c := range map[string]struct {
		all  []delivery
		want string
	}{
		"sent once":                          {[]delivery{{State: sent, PossibleEffects: 1}}, "[[]]"},
		"retried":                            {[]delivery{{State: sent, PossibleEffects: 2}}, "[[duplicated]]"},
		"unfinished":                         {[]delivery{{State: notifier.StateSending, PossibleEffects: 2}}, "[[]]"},
		"one unknown attempt":                {[]delivery{{State: unknown, PossibleEffects: 1}}, "[[lost]]"},
		"two unknown attempts":               {[]delivery{{State: unknown, PossibleEffects: 2}}, "[[duplicated lost]]"},
		"expired unsent":                     {[]delivery{{State: notifier.StateExpired}}, "[[]]"},
		"expired, then confirmed":            {[]delivery{{State: notifier.StateExpired, PossibleEffects: 2, Receipts: receipt(sent)}}, "[[duplicated]]"},
		"retried, then bounced":              {[]delivery{{State: notifier.StateRejected, PossibleEffects: 2, Receipts: receipt(notifier.StateRejected)}}, "[[]]"},
		"two addresses":                      {[]delivery{{State: sent, PossibleEffects: 1}, {State: sent, PossibleEffects: 1}}, "[[] []]"},
		"fallback after a rejection":         {[]delivery{{Hop: 1, State: notifier.StateRejected}, {Hop: 2, State: sent, PossibleEffects: 1}}, "[[] []]"},
		"fallback after an unknown outcome":  {[]delivery{{Hop: 1, State: unknown, PossibleEffects: 1}, {Hop: 2, State: sent, PossibleEffects: 1}}, "[[lost] [duplicated]]"},
		"unconfirmed fallback":               {[]delivery{{Hop: 1, State: sent, PossibleEffects: 1}, {Hop: 2, State: unknown, PossibleEffects: 1}}, "[[] [duplicated lost]]"},
		"unused fallback":                    {[]delivery{{Hop: 1, State: sent, PossibleEffects: 1}, {Hop: 2, State: notifier.StateSuppressed}}, "[[] []]"},
		"resolved as not sent, and redriven": {[]delivery{{State: unknown, PossibleEffects: 1, Acts: notSent}, {State: sent, PossibleEffects: 1, RedriveOf: original}}, "[[] [duplicated]]"},
	} {
		var got [][]notifier.Possibility
		for i := range c.all {
			c.all[i].ID = notifier.DeliveryID{Notification: id, Ordinal: uint16(i)}
			got = append(got, reach.Possibilities(c.all, i))
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}
