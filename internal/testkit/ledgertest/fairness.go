package ledgertest

import (
	"fmt"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// acceptFlow accepts n notifications of a tenant that are due after delay. If fanoutID is not
// empty, they are members of that fan-out.
func (w *world) acceptFlow(tenant, fanoutID string, n int, delay time.Duration) {
	w.Helper()
	intents := make([]ledger.Intent, n)
	for i := range intents {
		in := w.newIntent(fmt.Sprint("single/", i, delay), sendFirst, 1)
		if in.Tenant = tenant; fanoutID != "" {
			in.Key, in.Deliveries[0].Terms.Fanout = fanout.MemberKey(fanoutID, in.Key), true
		}
		if delay > 0 {
			in.SendAt = w.clock.Now().Add(delay)
		}
		intents[i] = in
	}
	w.accept(intents...)
	w.advanceClock(time.Millisecond)
}

// leaseFlows leases batches of deliveries and counts them by tenant and fan-out.
func (w *world) leaseFlows(batches, limit int) map[string]int {
	w.Helper()
	counts := map[string]int{}
	for range batches {
		for _, l := range w.lease(limit, me) {
			source, _, _ := strings.Cut(l.Key, "/")
			counts[l.Tenant+" "+source]++
			wantEqual(w, "lane", l.Lane, lane)
		}
	}
	return counts
}

var fairnessRows = []row{
	{"tenants and fan-outs get equal shares of a batch of leases", func(w *world) {
		for _, delay := range []time.Duration{0, time.Minute} {
			first, second := w.createFanout(fmt.Sprint("a", delay), "t").ID, w.createFanout(fmt.Sprint("b", delay), "t").ID
			w.acceptFlow(tenant, first, 60, delay)
			w.acceptFlow(tenant, second, 60, delay)
			w.acceptFlow(tenant, "", 60, delay)
			w.acceptFlow("other", "", 60, delay)
			w.advanceClock(delay)
			want := map[string]int{tenant + " " + first: 10, tenant + " " + second: 10, tenant + " single": 10, "other single": 10}
			wantEqual(w, "the first batch", w.leaseFlows(1, 40), want)
			wantEqual(w, "the rest", len(w.lease(1000, me)), 200)
		}
	}},
	{"small batches of leases rotate between tenants and fan-outs", func(w *world) {
		w.acceptFlow(tenant, "", 20, 0)
		w.acceptFlow("other", "", 20, 0)
		wantEqual(w, "leases", w.leaseFlows(10, 1), map[string]int{tenant + " single": 5, "other single": 5})
	}},
	{"every delivery is leased when there are more tenants and fan-outs than sub-lanes", func(w *world) {
		for i := range 40 {
			w.acceptFlow(fmt.Sprint("t", i), "", 2, 0)
		}
		wantEqual(w, "flows", len(w.leaseFlows(1, 80)), 40)
		w.wantNoLeases("the rest", w.lease(1, me))
	}},
}
