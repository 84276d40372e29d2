package ledgertest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func (w *world) readTranscripts(maxBytes int, ids ...notifier.ID) (found []ledger.Transcript, read int) {
	w.Helper()
	found, read, err := w.l.Transcripts(w.ctx, tenant, ids, maxBytes)
	w.noError(err)
	return found, read
}

func contentOfSize(size int) notifier.Content {
	return notifier.Content(`{"a":"` + strings.Repeat("x", size-len(`{"a":""}`)) + `"}`)
}

var transcriptRows = []row{
	{"a transcript has the timeline, and each delivery's address, terms and content", func(w *world) {
		in := w.newIntent("k", sendFirst, 2)
		in.Attachments = w.intentWithAttachments("k", "statement").Attachments
		in.Deliveries[0].Content = contentOfSize(100_000)
		in.Deliveries[0].Terms.Attachments, in.Deliveries[0].Terms.TemplateVersion = true, "first"
		in.Deliveries[1].Terms.Secret, in.Deliveries[1].Terms.TemplateVersion = true, "second"
		id := w.accept(in)[0].ID
		for _, l := range w.lease(2, me) {
			w.complete(me, rejectedCompletion(l.LeaseID(), notifier.ReasonBadContent))
		}
		w.mustRedrive(notifier.DeliveryID{Notification: id})
		found, _ := w.readTranscripts(1, id)
		wantEqual(w, "timeline", found[0].Notification, w.readNotification(id))
		wantEqual(w, "attachments", found[0].Attachments, in.Attachments)
		wantEqual(w, "damaged", found[0].Damaged, false)
		for i, want := range append(in.Deliveries, in.Deliveries[0]) {
			got := found[0].Records[i].Delivery
			wantEqual(w, "address", got.Address.Value, want.Address.Value)
			wantEqual(w, "content is equal", slices.Equal(got.Content, want.Content), true)
			wantEqual(w, "terms", got.Terms, notifier.Terms{Secret: want.Terms.Secret, Attachments: want.Terms.Attachments, TemplateVersion: want.Terms.TemplateVersion})
		}
	}},
	{"transcripts keep the order of the IDs, across days, other tenants and gaps", func(w *world) {
		var ids []notifier.ID
		var want []string
		for i := range 30 {
			in := w.newIntent(fmt.Sprint(i), sendFirst, 1+i%2)
			in.Deliveries[0].Content = contentOfSize(10 + i)
			if i%7 == 3 {
				in.Tenant = "other"
			}
			id := w.accept(in)[0].ID
			if i%4 == 0 {
				w.cancel(notifier.DeliveryID{Notification: id})
			}
			if i%5 != 1 {
				ids = append(ids, id)
			}
			if i%5 != 1 && in.Tenant == tenant {
				want = append(want, fmt.Sprint(in.Key, " ", len(in.Deliveries), " ", 10+i))
			}
			if i == 15 {
				w.advanceClock(24 * time.Hour)
				ids = append(ids, notifier.NewID(w.clock.Now().Add(-time.Minute), 0, [8]byte{}))
			}
		}
		slices.Reverse(ids)
		slices.Reverse(want)
		found, read := w.readTranscripts(1<<20, ids...)
		var got []string
		for _, t := range found {
			got = append(got, fmt.Sprint(t.Notification.Key, " ", len(t.Records), " ", len(t.Records[0].Delivery.Content)))
			wantEqual(w, "timeline", t.Notification, w.readNotification(t.Notification.ID))
		}
		wantEqual(w, "transcripts", got, want)
		wantEqual(w, "read", read, len(ids))
	}},
	{"a transcript lists receipts in order of arrival", func(w *world) {
		l := w.acceptLeased(sendFirst)
		w.complete(me, w.sentCompletion(l.LeaseID()))
		want := []notifier.State{notifier.StateSent, delivered}
		for _, state := range want {
			w.advanceClock(time.Second)
			w.storeReceipt(newReceipt(l.ID, "p-1", state, noReason))
		}
		found, _ := w.readTranscripts(1, l.ID.Notification)
		var times []time.Time
		for _, learned := range found[0].Records[0].Evidence {
			times = append(times, *learned.Attempt.FinishedAt)
		}
		wantEqual(w, "receipts", len(times), len(want))
		wantEqual(w, "sorted by time", slices.IsSortedFunc(times, time.Time.Compare), true)
	}},
	{"transcripts stop after the notification that reaches the size", func(w *world) {
		large, small := w.newIntent("large", sendFirst, 1), w.newIntent("small", sendFirst, 1)
		large.Deliveries[0].Content = contentOfSize(50_000) // it counts in full although it compresses well
		stored := w.accept(large, w.intentWithAttachments("file", string(make([]byte, 50_000))), small)
		for maxBytes, want := range map[int]int{1: 1, 50_000: 1, 50_001: 2, 100_000: 2, 101_000: 3} {
			found, read := w.readTranscripts(maxBytes, stored[0].ID, stored[1].ID, stored[2].ID)
			wantEqual(w, fmt.Sprint("found and read within ", maxBytes), [2]int{len(found), read}, [2]int{want, want})
		}
	}},
	{"an erased notification's transcript has no address, content or attachments", func(w *world) {
		id := w.accept(w.intentWithAttachments("k", "private"))[0].ID
		w.complete(me, w.sentCompletion(w.leaseID(me)))
		w.erase(id)
		found, _ := w.readTranscripts(1, id)
		wantEqual(w, "size", found[0].Size(), 0)
		wantEqual(w, "address", found[0].Records[0].Delivery.Address.Value, "")
		wantEqual(w, "damaged", found[0].Damaged, false)
	}},
}
