package ledgertest

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/compression"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// newsletter returns content of 30 KB that only a dictionary of the same issue compresses well.
func newsletter(issue int, name string) notifier.Content {
	text := []byte(`{"html":"` + name)
	for i := range 470 {
		text = fmt.Appendf(text, "%x", sha256.Sum256(fmt.Append(nil, issue, i)))
	}
	return append(text, `"}`...)
}

// UseNewsletter makes the last delivery of in a personalized issue of a newsletter, with a dictionary.
func UseNewsletter(in *ledger.Intent, issue int) {
	d := &in.Deliveries[len(in.Deliveries)-1]
	d.Content = newsletter(issue, in.Key)
	d.Terms.TemplateVersion = fmt.Sprint("issue-", issue)
	in.Dictionaries = map[string]*compression.Dictionary{d.Terms.TemplateVersion: new(compression.Codec).NewDictionary(newsletter(issue, "Example"))}
}

func (w *world) newNewsletter(key string, issue, deliveries int) ledger.Intent {
	in := w.newIntent(key, sendFirst, deliveries)
	UseNewsletter(&in, issue)
	return in
}

func (w *world) wantContent(what string, got, want notifier.Content) {
	w.Helper()
	if !slices.Equal(got, want) {
		w.Errorf("%s: got %d bytes that begin with %.30q, want %d that begin with %.30q", what, len(got), got, len(want), want)
	}
}

var dictionaryRows = []row{
	{"every reader returns the content of a batch with several dictionaries", func(w *world) {
		intents := []ledger.Intent{w.newIntent("plain", sendFirst, 1), w.newNewsletter("a", 1, 2), w.newNewsletter("b", 2, 1), w.newNewsletter("c", 1, 1), w.newIntent("last", sendFirst, 1)}
		want := map[notifier.DeliveryID]notifier.Content{}
		for i, stored := range w.accept(intents...) {
			found, _ := w.readTranscripts(1, stored.ID)
			for ordinal, d := range intents[i].Deliveries {
				id := notifier.DeliveryID{Notification: stored.ID, Ordinal: uint16(ordinal)}
				want[id] = d.Content
				w.wantContent("transcript", found[0].Records[ordinal].Delivery.Content, d.Content)
				preview, err := w.l.StoredDelivery(w.ctx, tenant, id)
				w.noError(err)
				w.wantContent("stored delivery", preview.Content, d.Content)
			}
		}
		leased := w.lease(10, me)
		wantEqual(w, "leases", len(leased), len(want))
		for _, l := range leased {
			w.noError(l.Unreadable)
			w.wantContent("lease", l.Content, want[l.ID])
		}
	}},
	{"a redrive and a lookup keep the dictionary", func(w *world) {
		in := w.newNewsletter("k", 1, 1)
		in.Deliveries[0].Terms.Unknown = notifier.UnknownLookup
		id, since := notifier.DeliveryID{Notification: w.accept(in)[0].ID}, w.clock.Now()
		w.complete(me, rejectedCompletion(w.leaseID(me), notifier.ReasonBadContent))
		w.mustRedrive(id)
		l := w.leaseOnlyDue(me)
		w.wantContent("redrive", l.Content, in.Deliveries[0].Content)
		w.complete(me, ledger.Completion{LeaseID: l.LeaseID(), State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost, Called: true})
		candidates, err := w.l.LookupCandidates(w.ctx, since, 10)
		if err != nil || len(candidates) != 1 {
			w.Fatalf("got %d candidates, %v; want 1", len(candidates), err)
		}
		w.wantContent("lookup", candidates[0].Content, in.Deliveries[0].Content)
	}},
	{"a dictionary stays while content needs it, and is stored again after its deletion", func(w *world) {
		intents := []ledger.Intent{w.newNewsletter("a", 1, 1), w.newNewsletter("b", 1, 1), w.newNewsletter("c", 2, 1)}
		stored := w.accept(intents...)
		w.cancel(notifier.DeliveryID{Notification: stored[0].ID}, notifier.DeliveryID{Notification: stored[2].ID})
		w.erase(stored[0].ID, stored[2].ID)
		w.sweep(false)
		again := w.newNewsletter("d", 2, 1)
		w.accept(again)
		leased := w.lease(10, me)
		if len(leased) != 2 {
			w.Fatalf("got %d leases, want 2", len(leased))
		}
		w.wantContent("remaining issue", leased[0].Content, intents[1].Deliveries[0].Content)
		w.wantContent("deleted issue", leased[1].Content, again.Deliveries[0].Content)
	}},
	{"transcripts count the decompressed size", func(w *world) {
		stored := w.accept(w.newNewsletter("a", 1, 1), w.newNewsletter("b", 1, 1), w.newNewsletter("c", 1, 1))
		found, read := w.readTranscripts(40_000, stored[0].ID, stored[1].ID, stored[2].ID)
		wantEqual(w, "found and read", [2]int{len(found), read}, [2]int{2, 2})
	}},
}
