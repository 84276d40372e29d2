package ledgertest

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/notifier/notifier"
)

var severalStatesRows = []row{
	{"a list of states finds the union of its states", func(w *world) {
		h := &history{world: w, rand: rand.New(rand.NewPCG(1, 2)), addresses: map[notifier.ID][]string{}}
		h.generateNotifications(100) // more than one batch of candidates
		for i := range 12 {
			s := notifier.Search{Limit: 500}
			if i%3 == 0 {
				s.Filter = h.randomFilter()
			}
			var states []notifier.State
			var want []notifier.ID
			for range 3 {
				s.State = pickRandom(h, notifier.AllStates()...)
				states, want = append(states, s.State), append(want, w.searchAllPages(s)...)
			}
			slices.SortFunc(want, func(a, b notifier.ID) int { return slices.Compare(b[:], a[:]) })
			s.State, s.States, s.Limit = "", states, 20
			wantEqual(w, fmt.Sprint("found for ", states), w.searchAllPages(s), slices.Compact(want))
		}
	}},
}
