package ledgertest

import (
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/typename"
)

func (w *world) addConsents(all ...ledger.Consent) {
	w.Helper()
	wantEqual(w, "error", w.l.AddConsents(w.ctx, all), nil)
}

var consentRows = []row{
	{"the latest choice of each kind and source is kept, whatever the order of the reports", func(w *world) {
		now := w.clock.Now().UTC()
		stop := ledger.Consent{Kind: ledger.OptOut, Channel: notifier.ChannelSMS, Address: "+15555550100", Account: "main", Sender: "+15005550006",
			Status: "latest", ChosenAt: now}
		earlier, otherSender := stop, stop
		earlier.Status = "earlier"
		earlier.ChosenAt = now.Add(-time.Hour)
		otherSender.Sender = "+15005550007"
		start := ledger.Consent{Kind: ledger.OptIn, Channel: notifier.ChannelSMS, Address: stop.Address, Account: "main", List: "news", Topic: "tips",
			Tenant: tenant, ChosenAt: now}
		w.addConsents(earlier, stop, earlier)
		stop.StoredAt = now
		for _, c := range []*ledger.Consent{&earlier, &otherSender, &start} {
			w.advanceClock(time.Second)
			w.addConsents(*c)
			c.StoredAt = w.clock.Now().UTC()
		}
		got, err := w.l.Consents(w.ctx, notifier.ChannelSMS, "+1 (555) 555-0100")
		wantEqual(w, "consents", []any{got, err}, []any{[]ledger.Consent{start, otherSender, stop}, nil})
		got, err = w.l.Consents(w.ctx, notifier.ChannelEmail, stop.Address)
		wantEqual(w, "consents on another channel", []any{len(got), err}, []any{0, nil})
	}},
	{"a lease reports whether its number has replied", func(w *world) {
		w.addConsents(ledger.Consent{Kind: ledger.OptOut, Channel: notifier.ChannelSMS, Address: "+15555550100", ChosenAt: w.clock.Now()})
		sms := notifier.Lane{Channel: notifier.ChannelSMS, Account: lane.Account, Priority: lane.Priority}
		for number, want := range map[string]bool{"+15555550100": true, "+15555550101": false} {
			in := w.intentTo(number, number)
			in.Deliveries[0].Lane = sms
			w.accept(in)
			leased, err := w.l.Lease(w.ctx, sms, 1, me)
			if err != nil || len(leased) != 1 || leased[0].Replied != want {
				w.Errorf("%s: got %+v, %v; want Replied to be %t", number, leased, err, want)
			}
		}
	}},
	{"a suppression keeps its origin until a person takes it over", func(w *world) {
		reported := notifier.Suppression{Address: notifier.Address{Value: "+15555550100"}, Cause: notifier.CauseStop, By: notifier.ByProvider,
			Origin: notifier.SuppressionOrigin{Delivery: notifier.DeliveryID{Notification: notifier.ID{1}, Ordinal: 2}, Account: "main",
				Sender: "+15005550006", List: "news", Topic: "tips", Refusal: true, SparesCodes: true}}
		byPerson := notifier.Suppression{Address: reported.Address, Cause: notifier.CauseStop, By: "ann"}
		for _, s := range []notifier.Suppression{reported, byPerson} {
			saved := w.suppress(s)
			wantEqual(w, "origin", saved.Origin, s.Origin)
			w.wantSuppressions(notifier.SuppressionFilter{Address: s.Address.Value}, saved)
		}
	}},
	{"names and senders are remembered", func(w *world) {
		want := typename.NewHistory()
		for i, config := range []typename.Config{
			{"digest": {}, "offer": {}},
			{"weekly": {}, "offer": {}},
			{"weekly": {RenamedFrom: []string{"digest"}, Stated: true}, "sale": {}},
			{"weekly": {Stated: true}, "sale": {}},
		} {
			sender := ledger.AccountSender{Channel: notifier.ChannelSMS, Account: "main", Sender: []string{"+15005550006", "+15005550007"}[i%2]}
			wantEqual(w, "error", w.l.RecordNames(w.ctx, config, []ledger.AccountSender{sender}), nil)
			want = want.Apply(config)
			got, err := w.l.TypeHistory(w.ctx)
			wantEqual(w, "history", []any{got, err}, []any{want, nil})
		}
		for account, want := range map[string]int{"main": 2, "other": 0} {
			got, err := w.l.Senders(w.ctx, notifier.ChannelSMS, account)
			wantEqual(w, "senders of "+account, []any{len(got), err}, []any{want, nil})
		}
	}},
	{"readers see a key's label, events the whole key, and neither sees an erased one", withFeed(func(w *feedWorld) {
		plain, secret := w.intentTo("a/plain", "a"), w.intentTo("b/token", "b")
		secret.Label = "b/[secret]"
		stored := w.accept(plain, secret, w.intentTo("c/plain", "c"))
		leased, err := w.l.Lease(w.ctx, lane, 3, me)
		w.mustSucceed(err)
		for _, l := range leased {
			w.complete(me, w.sentCompletion(l.LeaseID()))
		}
		w.publishAll()
		check := func(shown, inEvents []string) {
			w.Helper()
			var got, gotInEvents []string
			for _, s := range stored {
				got = append(got, w.readNotification(s.ID).Key)
			}
			for _, e := range w.readEvents("", 10).Events {
				gotInEvents = append(gotInEvents, e.Key)
			}
			slices.Sort(gotInEvents)
			wantEqual(w.world, "keys", [][]string{got, gotInEvents}, [][]string{shown, inEvents})
		}
		check([]string{"a/plain", "b/[secret]", "c/plain"}, []string{"a/plain", "b/token", "c/plain"})
		w.erase(stored[0].ID, stored[1].ID)
		check([]string{"", "", "c/plain"}, []string{"", "", "c/plain"})
		for _, s := range w.accept(plain, secret) {
			wantEqual(w.world, "replayed", s.Replayed, true)
		}
	})},
}
