package ledgertest

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func (w *world) intentWithAttachments(key, content string) ledger.Intent {
	in := w.newIntent(key, notifier.OrderSendFirst, 1)
	in.Deliveries[0].Terms.Attachments = true
	in.Attachments = []notifier.Attachment{
		{Filename: "領収書.pdf", ContentType: "application/pdf", Content: []byte(content)},
		{Filename: "logo.png", ContentType: "image/png", ContentID: "logo", Content: []byte{0, 0xff}},
	}
	return in
}

func (w *world) wantFiles(id notifier.ID, want []notifier.Attachment) {
	w.Helper()
	got, err := w.l.Attachments(w.ctx, id)
	if err != nil {
		w.Fatal(err)
	}
	wantEqual(w, "attachments", got, want)
	wantEqual(w, "listed attachments", len(w.readNotification(id).Attachments), len(want))
}

var attachmentRows = []row{
	{"each notification of a batch keeps its own attachments", func(w *world) {
		intents := []ledger.Intent{w.intentWithAttachments("c", "first"), w.newIntent("b", notifier.OrderSendFirst, 1), w.intentWithAttachments("a", "second")}
		stored := w.accept(intents...)
		for i, in := range intents {
			w.wantFiles(stored[i].ID, in.Attachments)
		}
		wantEqual(w, "list", w.readNotification(stored[0].ID).Attachments, []notifier.AttachmentView{
			{Filename: "領収書.pdf", ContentType: "application/pdf", Size: 5},
			{Filename: "logo.png", ContentType: "image/png", ContentID: "logo", Size: 2},
		})
		marked := map[string]bool{}
		for _, l := range w.lease(3, "worker") {
			marked[l.Key] = l.Terms.Attachments
		}
		wantEqual(w, "Terms.Attachments", marked, map[string]bool{"a": true, "b": false, "c": true})
	}},
	{"erasure removes the attachments and every copy of the cc list", func(w *world) {
		in := w.newIntent("k", notifier.OrderSendFirst, 3)
		in.Attachments = w.intentWithAttachments("k", "private").Attachments
		for i, role := range []notifier.Role{notifier.RoleTo, notifier.RoleCc, notifier.RoleBcc} {
			d := &in.Deliveries[i]
			d.Address.Role, d.Terms.Attachments, d.Content = role, true, []byte(`{"cc":[{"value":"private@example.com"}]}`)
		}
		id := w.accept(in)[0].ID
		for _, l := range w.lease(3, me) {
			w.wantFiles(id, in.Attachments) // an unfinished copy still needs them
			w.complete(me, w.sentCompletion(l.LeaseID()))
			w.erase(id)
		}
		w.wantFiles(id, nil)
		for _, state := range w.readNotification(id).Deliveries {
			d, _, err := w.l.Delivery(w.ctx, state.ID)
			w.noError(err)
			wantEqual(w, "content", string(d.Content), "")
			wantEqual(w, "address", d.Address, notifier.Address{})
		}
	}},
	{"erasure continues after large attachments", func(w *world) {
		large := w.accept(w.intentWithAttachments("large", string(make([]byte, 5<<20))))[0].ID
		small := w.accept(w.intentWithAttachments("small", "private"))[0].ID
		for _, l := range w.lease(2, me) {
			w.complete(me, w.sentCompletion(l.LeaseID()))
		}
		waiting := w.accept(w.intentWithAttachments("waiting", "private"))[0].ID
		wantEqual(w, "unfinished", w.erase(large, waiting, small), []notifier.ID{waiting})
		w.wantFiles(large, nil)
		w.wantFiles(small, nil)
	}},
	{"a replayed request does not replace the attachments", func(w *world) {
		first := w.intentWithAttachments("k", "first")
		id := w.accept(first, w.intentWithAttachments("k", "same batch"))[0].ID
		w.accept(w.intentWithAttachments("k", "later"))
		w.wantFiles(id, first.Attachments)
	}},
}
