package ledgertest

import (
	"context"
	"sync"
)

var probeRows = []row{
	{"the write probe does not change notifications or lanes", func(w *world) {
		id := w.accept(w.newIntent("k", sendFirst, 2))[0].ID
		before := w.readNotification(id)
		for range 3 {
			if err := w.l.Probe(context.Background()); err != nil {
				w.Fatal(err)
			}
		}
		wantEqual(w, "the notification", w.readNotification(id), before)
		lanes, err := w.l.Lanes(context.Background())
		if err != nil || len(lanes) != 1 {
			w.Errorf("got the lanes %v, %v, want that of the notification alone", lanes, err)
		}
	}},
	{"concurrent write probes all succeed", func(w *world) {
		var all sync.WaitGroup
		for range 8 {
			all.Go(func() {
				if err := w.l.Probe(context.Background()); err != nil {
					w.Error(err)
				}
			})
		}
		all.Wait()
	}},
}
