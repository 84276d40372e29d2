package ledgertest

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// The search index names only milliseconds, and the suite's clock stands still during a batch.
var largeBatchRows = []row{
	{"paging continues through a millisecond with more candidates than one read takes", func(w *world) {
		const size, perRead = 1010, 1000 // see splitFactor in package ledger
		// The positions count from the newest notification.
		smsAt := []int{0, perRead - 2, perRead - 1, perRead, perRead + 1, size - 1}
		batch := make([]ledger.Intent, size)
		for i := range batch {
			batch[i] = w.newIntentTo(strconv.Itoa(i), "u_42")
			if slices.Contains(smsAt, size-1-i) {
				batch[i].Deliveries[0].Lane.Channel = notifier.ChannelSMS
			}
		}
		all := w.acceptBatch(batch)
		w.advanceClock(indexedAfter)
		w.sweep(false)
		sms := selectIDs(batch, all, func(in *ledger.Intent) bool { return in.Deliveries[0].Lane.Channel == notifier.ChannelSMS })
		for _, limit := range []int{1, 2, 3, 4, 6} {
			w.wantPages(notifier.Filter{Recipient: "u_42", Channel: notifier.ChannelSMS}, limit, sms)
		}
		w.wantPages(notifier.Filter{Address: "u_42@example.com", Channel: notifier.ChannelSMS}, 3, sms)
		w.wantPages(notifier.Filter{Recipient: "u_42"}, 400, selectIDs(batch, all, func(*ledger.Intent) bool { return true }))
	}},
	{"paging continues through milliseconds that many recipients, types and tenants share", func(w *world) {
		// Alternating with a recipient on the same index page gives u_42 more entries per millisecond than a batch takes.
		neighbor := findPageNeighbor("u_42")
		var intents []ledger.Intent
		var all []notifier.ID
		for round := range 3 {
			batch := make([]ledger.Intent, 140)
			for i := range batch {
				in := w.newIntentTo(fmt.Sprint(round, "-", i), []string{"u_42", neighbor}[i%2])
				switch i % 70 {
				case 10:
					in.Tenant = "other"
				case 20:
					in.Type = "invoice"
				case 31: // the neighbor's second and third deliveries go to the address of u_42
					in.Deliveries = w.newIntent(in.Key, sendFirst, 3).Deliveries
					in.Deliveries[1].Address.Value = "U_42@example.com"
					in.Deliveries[2].Address.Value = "u_42@example.com"
				}
				batch[i] = in
			}
			intents = append(intents, batch...)
			all = append(all, w.acceptBatch(batch)...)
			w.advanceClock(time.Millisecond)
		}
		w.advanceClock(indexedAfter)
		w.sweep(false)
		for f, matches := range map[notifier.Filter]func(*ledger.Intent) bool{
			{Recipient: "u_42"}:                                func(in *ledger.Intent) bool { return in.Recipient == "u_42" },
			{Address: "u_42@example.com"}:                      func(in *ledger.Intent) bool { return in.Recipient == "u_42" || len(in.Deliveries) > 1 },
			{Recipient: neighbor, Address: "u_42@example.com"}: func(in *ledger.Intent) bool { return len(in.Deliveries) > 1 },
			{Type: "invoice"}:                                  func(in *ledger.Intent) bool { return in.Type == "invoice" },
			{Type: "invoice", Address: "u_42@example.com"}:     func(in *ledger.Intent) bool { return in.Type == "invoice" },
			{Type: "invoice", Recipient: neighbor}:             func(*ledger.Intent) bool { return false },
		} {
			for _, limit := range []int{17, 68, 500} { // u_42 has 68 notifications per millisecond
				w.wantPages(f, limit, selectIDs(intents, all, matches))
			}
		}
	}},
}

// newIntentTo returns an intent with one delivery, to an address that is named after the recipient.
func (w *world) newIntentTo(key, recipient string) ledger.Intent {
	in := w.newIntent(key, sendFirst, 1)
	in.Recipient = recipient
	in.Deliveries[0].Address = notifier.Address{Value: recipient + "@example.com"}
	return in
}

// acceptBatch returns the ID of each intent.
func (w *world) acceptBatch(intents []ledger.Intent) (ids []notifier.ID) {
	w.Helper()
	for _, s := range w.accept(intents...) {
		ids = append(ids, s.ID)
	}
	return ids
}

// findPageNeighbor returns another recipient that the search index lists on the same page.
func findPageNeighbor(recipient string) string {
	for i := 0; ; i++ {
		other := "neighbor_" + strconv.Itoa(i)
		if ledger.RecipientEntry(tenant, other).Page == ledger.RecipientEntry(tenant, recipient).Page {
			return other
		}
	}
}

// selectIDs returns the IDs of the suite's tenant whose intents match, newest first.
func selectIDs(intents []ledger.Intent, ids []notifier.ID, matches func(*ledger.Intent) bool) (selected []notifier.ID) {
	for i := range intents {
		if intents[i].Tenant == tenant && matches(&intents[i]) {
			selected = append(selected, ids[i])
		}
	}
	slices.SortFunc(selected, func(a, b notifier.ID) int { return slices.Compare(b[:], a[:]) })
	return selected
}

// wantPages checks the results on all pages of a search.
func (w *world) wantPages(f notifier.Filter, limit int, want []notifier.ID) {
	w.Helper()
	if got := w.searchAllPages(notifier.Search{Filter: f, Limit: limit}); !slices.Equal(got, want) {
		wantEqual(w, fmt.Sprintf("%+v in pages of %d", f, limit), got, want)
	}
}
