package ledgertest

import (
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/addressee"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// suppress stores a suppression, by default for the suite's tenant and with CauseOperator.
func (w *world) suppress(s notifier.Suppression) notifier.Suppression {
	w.Helper()
	if s.Tenant == "" {
		s.Tenant = tenant
	}
	if s.Cause == "" {
		s.Cause = notifier.CauseOperator
	}
	got, err := w.l.Suppress(w.ctx, s)
	if err != nil {
		w.Fatalf("suppress: %v", err)
	}
	return got
}

func (w *world) unsuppress(id string) (s notifier.Suppression, ended bool) {
	w.Helper()
	s, ended, err := w.l.Unsuppress(w.ctx, tenant, id, "bob", "a mistake")
	if err != nil {
		w.Fatalf("unsuppress: %v", err)
	}
	return s, ended
}

func (w *world) wantSuppressions(f notifier.SuppressionFilter, want ...notifier.Suppression) {
	w.Helper()
	if f.Tenant == "" {
		f.Tenant = tenant
	}
	if f.Limit == 0 {
		f.Limit = 100
	}
	got, err := w.l.Suppressions(w.ctx, f)
	if err != nil {
		w.Fatalf("suppressions: %v", err)
	}
	wantEqual(w, "suppressions", got, want)
}

func (w *world) intentTo(key, address string) ledger.Intent {
	in := w.newIntent(key, sendFirst, 1)
	in.Deliveries[0].Address = notifier.Address{Value: address}
	return in
}

// wantSuppressedBy checks that in's delivery is blocked by the suppression with ID want, or by none if want is empty.
// It tests both ways to lease a delivery: Accept and Lease.
func (w *world) wantSuppressedBy(in ledger.Intent, want string) {
	w.Helper()
	first := in
	first.Key, first.Lease = in.Key+"/first", ledger.FirstLease{Owner: me, Count: 1}
	if got := w.accept(first)[0].Leased; len(got) != 1 || got[0].Suppressed != want {
		w.Errorf("%s, leased with its acceptance: got %q of %d, want %q", in.Key, suppressedBy(got), len(got), want)
	}
	w.accept(in)
	got, err := w.l.Lease(w.ctx, in.Deliveries[0].Lane, 10, me)
	if err != nil || len(got) != 1 || got[0].Suppressed != want {
		w.Errorf("%s, leased: got %q of %d, %v; want %q", in.Key, suppressedBy(got), len(got), err, want)
	}
}

func suppressedBy(leased []ledger.Leased) string {
	if len(leased) == 0 {
		return ""
	}
	return leased[0].Suppressed
}

// invalidAddressCompletion returns the completion of a delivery whose address the provider reported as invalid.
func (w *world) invalidAddressCompletion(h ledger.LeaseID, address string, since time.Time) ledger.Completion {
	return ledger.Completion{LeaseID: h, State: notifier.StateRejected, Reason: notifier.ReasonInvalidAddress, Called: true,
		Attempt: ledger.Attempt{Outcome: notifier.OutcomeInvalidAddress, Reason: notifier.ReasonInvalidAddress, ProviderStatus: "410"},
		Suppress: &notifier.Suppression{Tenant: tenant, Address: notifier.Address{Value: address}, Channel: lane.Channel,
			Cause: notifier.CauseInvalidAddress, Evidence: "410 " + invalidText, By: notifier.ByProvider, Since: since}}
}

func (w *world) acceptLeasedTo(key, address string) ledger.Leased {
	w.Helper()
	in := w.intentTo(key, address)
	in.Lease = ledger.FirstLease{Owner: me, Count: 1}
	return w.accept(in)[0].Leased[0]
}

var suppressionRows = []row{
	{"the recipient and address of each delivery of a notification can be listed", func(w *world) {
		finished := w.acceptLeasedTo("finished", "ann")
		w.complete(me, w.sentCompletion(finished.LeaseID()))
		pending := w.acceptLeasedTo("pending", "bob")
		want := func(tenant string, id notifier.ID, want ...addressee.Addressee) {
			w.Helper()
			got, err := w.l.Addressees(w.ctx, tenant, []notifier.ID{id, {1}})
			if err != nil {
				w.Fatal(err)
			}
			wantEqual(w, "addressees", got, want)
		}
		want(tenant, pending.ID.Notification, addressee.Addressee{Delivery: pending.ID, Type: "order_shipped", Recipient: "u_42", Address: "bob"})
		want(tenant, finished.ID.Notification, addressee.Addressee{Delivery: finished.ID, Type: "order_shipped", Recipient: "u_42", Address: "ann"})
		want("bank", finished.ID.Notification)
		w.erase(finished.ID.Notification)
		want(tenant, finished.ID.Notification, addressee.Addressee{Delivery: finished.ID, Type: "order_shipped"})
	}},
	{"a notification that may ignore spam complaints is still blocked by all other suppressions", func(w *world) {
		w.wantExemptOnlyFrom(notifier.CauseComplaint, func(t *notifier.Terms) { t.IgnoreComplaints = true })
	}},
	{"a notification that may ignore unsubscribes is still blocked by all other suppressions", func(w *world) {
		w.wantExemptOnlyFrom(notifier.CauseUnsubscribe, func(t *notifier.Terms) { t.IgnoreUnsubscribes = true })
	}},
	{"a new suppression has an ID and a creation time, and is listed", func(w *world) {
		s := notifier.Suppression{Tenant: tenant, Address: notifier.Address{Value: "a@example.com"}, Channel: notifier.ChannelEmail, Type: "digest",
			Cause: notifier.CauseComplaint, Evidence: "a letter", By: "ann"}
		got := w.suppress(s)
		if !strings.HasPrefix(got.ID, notifier.SuppressionPrefix) || len(got.ID) < 20 {
			w.Errorf("got the id %q", got.ID)
		}
		s.ID, s.At, s.Since = got.ID, w.clock.Now(), w.clock.Now()
		wantEqual(w, "suppression", got, s)
		w.wantSuppressions(notifier.SuppressionFilter{}, s)
	}},
	{"creating an identical suppression returns the existing one", func(w *world) {
		first := w.suppress(notifier.Suppression{Recipient: "u_1", Evidence: "a", By: "ann"})
		w.advanceClock(time.Minute)
		wantEqual(w, "repeat", w.suppress(notifier.Suppression{Recipient: "u_1", Evidence: "b", By: "bob", Since: w.clock.Now()}), first)
		all := []notifier.Suppression{first}
		for _, s := range []notifier.Suppression{
			{Address: notifier.Address{Value: "u_1"}}, {Recipient: "u_2"}, {Recipient: "u_1", Channel: lane.Channel},
			{Recipient: "u_1", Type: "digest"}, {Recipient: "u_1", Cause: notifier.CauseStop},
		} {
			w.advanceClock(time.Millisecond)
			all = append([]notifier.Suppression{w.suppress(s)}, all...)
		}
		w.suppress(notifier.Suppression{Tenant: "other", Recipient: "u_1"})
		w.wantSuppressions(notifier.SuppressionFilter{}, all...)
	}},
	{"removing a suppression twice is harmless, and it can be created again afterwards", func(w *world) {
		s := w.suppress(notifier.Suppression{Recipient: "u_42", By: "ann"})
		w.advanceClock(time.Minute)
		over := s
		over.EndedAt, over.EndedBy, over.EndedWhy = w.clock.Now(), "bob", "a mistake"
		for i := range 2 {
			got, ended := w.unsuppress(s.ID)
			wantEqual(w, "undone", got, over)
			if ended != (i == 0) {
				w.Errorf("call %d: got ended %v", i, ended)
			}
			w.advanceClock(time.Minute)
		}
		w.wantSuppressions(notifier.SuppressionFilter{})
		w.wantSuppressedBy(w.newIntent("k", sendFirst, 1), "")
		recreated := w.suppress(notifier.Suppression{Recipient: "u_42"})
		if recreated.ID == s.ID {
			w.Error("the new suppression has the ID of the removed one")
		}
		w.wantSuppressions(notifier.SuppressionFilter{}, recreated)
		for _, id := range []string{"sup_none", recreated.ID} {
			if _, _, err := w.l.Unsuppress(w.ctx, "other", id, "bob", ""); !isNotFound(err) {
				w.Errorf("%s of another tenant: got %v, want not found", id, err)
			}
		}
	}},
	{"the suppression list can be filtered and paged with a cursor", func(w *world) {
		mail := w.suppress(notifier.Suppression{Address: notifier.Address{Value: "Ann@Example.com"}, Channel: notifier.ChannelEmail, Cause: notifier.CauseComplaint})
		w.advanceClock(time.Millisecond)
		person := w.suppress(notifier.Suppression{Recipient: "u_1", Type: "digest"})
		w.advanceClock(time.Millisecond)
		phone := w.suppress(notifier.Suppression{Address: notifier.Address{Value: "+15550001"}, Channel: notifier.ChannelSMS, Cause: notifier.CauseStop})
		for _, f := range []struct {
			f    notifier.SuppressionFilter
			want []notifier.Suppression
		}{
			{notifier.SuppressionFilter{}, []notifier.Suppression{phone, person, mail}},
			{notifier.SuppressionFilter{Limit: 2}, []notifier.Suppression{phone, person}},
			{notifier.SuppressionFilter{Before: person.ID}, []notifier.Suppression{mail}},
			{notifier.SuppressionFilter{Address: "ann@example.com"}, []notifier.Suppression{mail}},
			{notifier.SuppressionFilter{Recipient: "u_1"}, []notifier.Suppression{person}},
			{notifier.SuppressionFilter{Recipient: "u_1", Channel: notifier.ChannelSMS}, nil},
			{notifier.SuppressionFilter{Channel: notifier.ChannelSMS}, []notifier.Suppression{phone}},
			{notifier.SuppressionFilter{Type: "digest"}, []notifier.Suppression{person}},
			{notifier.SuppressionFilter{Cause: notifier.CauseComplaint}, []notifier.Suppression{mail}},
			{notifier.SuppressionFilter{Tenant: "other"}, nil},
		} {
			w.wantSuppressions(f.f, f.want...)
		}
	}},
	{"a leased delivery includes the suppression that blocks its address", func(w *world) {
		free := w.intentTo("free", "free")
		for _, s := range []notifier.Suppression{
			{Tenant: "other", Recipient: free.Recipient}, {Address: notifier.Address{Value: free.Recipient}}, {Recipient: "free"},
			{Address: notifier.Address{Value: "free"}, Channel: notifier.ChannelFCM}, {Recipient: free.Recipient, Type: "digest"},
		} {
			w.suppress(s)
		}
		w.wantSuppressedBy(free, "")
		w.wantSuppressedBy(w.intentTo("address", "a"), w.suppress(notifier.Suppression{Address: notifier.Address{Value: "a"}}).ID)
		w.wantSuppressedBy(w.intentTo("channel", "b"), w.suppress(notifier.Suppression{Address: notifier.Address{Value: "b"}, Channel: lane.Channel}).ID)
		w.wantSuppressedBy(w.intentTo("type", "c"), w.suppress(notifier.Suppression{Address: notifier.Address{Value: "c"}, Type: free.Type}).ID)
		w.wantSuppressedBy(w.intentTo("mailbox", "Ann@Example.com"), w.suppress(notifier.Suppression{Address: notifier.Address{Value: "ann@example.COM"}}).ID)
		other := w.intentTo("recipient", "d")
		other.Recipient = "u_7"
		w.wantSuppressedBy(other, w.suppress(notifier.Suppression{Recipient: "u_7"}).ID)
	}},
	{"a suppressed device token matches in uppercase or lowercase", func(w *world) {
		small := strings.Repeat("0a", 32)
		capitals := strings.ToUpper(small)
		for placed, asked := range map[string]string{small: capitals, capitals: small} {
			s := w.suppress(notifier.Suppression{Address: notifier.Address{Value: placed}})
			w.wantSuppressions(notifier.SuppressionFilter{Address: asked}, s)
			w.wantSuppressedBy(w.intentTo(placed+"/same", placed), s.ID)
			w.wantSuppressedBy(w.intentTo(placed+"/other", asked), s.ID)
			w.unsuppress(s.ID)
			w.wantSuppressedBy(w.intentTo(placed+"/free", asked), "")
		}
	}},
	{"in a batch of leased deliveries, only the one with a blocked address is marked as suppressed", func(w *world) {
		s := w.suppress(notifier.Suppression{Address: notifier.Address{Value: "token-of-k-b"}})
		w.accept(w.newIntent("k", sendFirst, 3))
		for _, l := range w.lease(10, me) {
			if want := map[uint16]string{1: s.ID}[l.ID.Ordinal]; l.Suppressed != want {
				w.Errorf("delivery %d: got %q, want %q", l.ID.Ordinal, l.Suppressed, want)
			}
		}
	}},
	{"an address that was reported invalid is no longer blocked once the device registers it again", func(w *world) {
		died := w.clock.Now().Add(-time.Hour)
		s := w.suppress(notifier.Suppression{Address: notifier.Address{Value: "a"}, Cause: notifier.CauseInvalidAddress, Since: died})
		for key, c := range map[string]struct {
			registered time.Time
			want       string
		}{
			"not known": {time.Time{}, s.ID}, "before": {died.Add(-time.Second), s.ID}, "just then": {died, s.ID}, "after": {died.Add(time.Second), ""},
		} {
			in := w.intentTo(key, "a")
			in.Deliveries[0].Address.RegisteredAt = c.registered
			w.wantSuppressedBy(in, c.want)
		}
		stop := w.suppress(notifier.Suppression{Address: notifier.Address{Value: "a"}, Cause: notifier.CauseStop, Since: died})
		in := w.intentTo("stopped", "a")
		in.Deliveries[0].Address.RegisteredAt = died.Add(time.Second)
		w.wantSuppressedBy(in, stop.ID)
	}},
	{"recording that an address is invalid blocks it, and recording the same outcome again adds no suppression", func(w *world) {
		l := w.acceptLeasedTo("k", "a")
		died := w.clock.Now().Add(-time.Hour)
		c := w.invalidAddressCompletion(l.LeaseID(), "a", died)
		if v := w.complete(me, c).Verdict; v != ledger.VerdictDone {
			w.Errorf("got %v, want done", v)
		}
		w.wantState(l.ID, notifier.StateRejected, notifier.ReasonInvalidAddress, 0)
		got, err := w.l.Suppressions(w.ctx, notifier.SuppressionFilter{Tenant: tenant, Address: "a", Limit: 10})
		if err != nil || len(got) != 1 || got[0].Channel != lane.Channel || got[0].Cause != notifier.CauseInvalidAddress || !got[0].Since.Equal(died) ||
			!got[0].At.Equal(w.clock.Now()) || got[0].By != notifier.ByProvider || !strings.HasPrefix(got[0].Evidence, "410 ") {
			w.Fatalf("got %+v, %v; want the one of the outcome", got, err)
		}
		w.wantSuppressedBy(w.intentTo("next", "a"), got[0].ID)
		// Retrying the completion must not restore the suppression.
		w.unsuppress(got[0].ID)
		if v := w.complete(me, c).Verdict; v != ledger.VerdictAlready {
			w.Errorf("again: got %v, want already", v)
		}
		w.wantSuppressions(notifier.SuppressionFilter{})
	}},
	{"an invalid address reported by a worker that does not hold the lease is not blocked", func(w *world) {
		l := w.acceptLeasedTo("k", "a")
		if v := w.complete(you, w.invalidAddressCompletion(l.LeaseID(), "a", time.Time{})).Verdict; v != ledger.VerdictFenced {
			w.Errorf("got %v, want fenced", v)
		}
		w.wantSuppressions(notifier.SuppressionFilter{})
	}},
	{"two reports of the same invalid address in one batch create one suppression, with the later time", func(w *world) {
		a, b, c := w.acceptLeasedTo("a", "x"), w.acceptLeasedTo("b", "x"), w.acceptLeasedTo("c", "y")
		later := w.clock.Now().Add(-time.Minute)
		got, err := w.l.Complete(w.ctx, me, []ledger.Completion{
			w.invalidAddressCompletion(a.LeaseID(), "x", later), w.sentCompletion(c.LeaseID()), w.invalidAddressCompletion(b.LeaseID(), "x", later.Add(-time.Hour))})
		if err != nil {
			w.Fatal(err)
		}
		for i, s := range got {
			if s.Verdict != ledger.VerdictDone {
				w.Errorf("%d: got %v, want done", i, s.Verdict)
			}
		}
		list, err := w.l.Suppressions(w.ctx, notifier.SuppressionFilter{Tenant: tenant, Limit: 10})
		if err != nil || len(list) != 1 || !list[0].Since.Equal(later) {
			w.Errorf("got %+v, %v; want one as of %v", list, err, later)
		}
	}},
	{"a newer report of an invalid address updates the time of its suppression, and an older report does not", func(w *world) {
		first := w.suppress(notifier.Suppression{Address: notifier.Address{Value: "a"}, Cause: notifier.CauseInvalidAddress, Channel: lane.Channel, Evidence: "first"})
		w.advanceClock(time.Hour)
		in := w.intentTo("registered", "a")
		in.Deliveries[0].Address.RegisteredAt = w.clock.Now()
		in.Lease = ledger.FirstLease{Owner: me, Count: 1}
		l := w.accept(in)[0].Leased[0]
		w.advanceClock(time.Minute)
		w.complete(me, w.invalidAddressCompletion(l.LeaseID(), "a", w.clock.Now()))
		again := w.intentTo("again", "a")
		again.Deliveries[0].Address.RegisteredAt = in.Deliveries[0].Address.RegisteredAt
		w.wantSuppressedBy(again, first.ID)
		w.suppress(notifier.Suppression{Address: notifier.Address{Value: "a"}, Cause: notifier.CauseInvalidAddress, Channel: lane.Channel, Since: first.Since})
		again.Key = "still"
		w.wantSuppressedBy(again, first.ID)
	}},
}

// wantExemptOnlyFrom checks that ignore exempts a delivery only from the suppressions with one cause that name no type.
func (w *world) wantExemptOnlyFrom(ignored notifier.SuppressionCause, ignore func(*notifier.Terms)) {
	address := notifier.Address{Value: "a@example.com"}
	exempt := func(key string) ledger.Intent {
		in := w.intentTo(key, address.Value)
		ignore(&in.Deliveries[0].Terms)
		return in
	}
	allTypes := w.suppress(notifier.Suppression{Address: address, Cause: ignored})
	w.wantSuppressedBy(w.intentTo("default", address.Value), allTypes.ID)
	w.wantSuppressedBy(exempt("exempt"), "")
	for _, cause := range notifier.AllSuppressionCauses() {
		in, s := exempt(string(cause)), notifier.Suppression{Address: address, Cause: cause}
		if cause == ignored {
			s.Type = in.Type
		}
		s = w.suppress(s)
		w.wantSuppressedBy(in, s.ID)
		w.unsuppress(s.ID)
	}
}
