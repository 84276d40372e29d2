package ledgertest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

var searchPropertyRows = randomSearchCases(3)

func randomSearchCases(n int) []row {
	var rows []row
	for seed := range n {
		rows = append(rows, row{fmt.Sprintf("random searches match a scan of all notifications, seed %d", seed), func(w *world) {
			h := &history{world: w, rand: rand.New(rand.NewPCG(uint64(seed), 2)), addresses: map[notifier.ID][]string{}}
			for range 3 {
				h.generateNotifications(30)
				h.compareSearches(25)
				h.compareBatchRead()
			}
		}})
	}
	return rows
}

// history generates notifications for a few recipients, with random outcomes.
type history struct {
	*world
	rand *rand.Rand
	ids  []notifier.ID
	// addresses holds the unredacted addresses of each notification's deliveries.
	addresses map[notifier.ID][]string
	times     []time.Time
	n         int
}

func pickRandom[T any](h *history, of ...T) T { return of[h.rand.IntN(len(of))] }

func (h *history) randomChannel() notifier.Channel {
	return pickRandom(h, notifier.ChannelAPNs, notifier.ChannelEmail, notifier.ChannelSMS)
}

func (h *history) randomAddress() string {
	return pickRandom(h, "ann@example.com", "Ann@example.com", "bob@example.com", "https://x.example/?a=1&b=%22", "https://x.example/?a=1&b=2", "é@example.com", "+15555550100", "aB")
}

func (h *history) randomRecipient() string { return pickRandom(h, "u_1", "u_2", "u_3", "U_3") }

func (h *history) randomAccount() string { return pickRandom(h, lane.Account, lane.Account, "blog") }

func (h *history) randomType() string { return pickRandom(h, "order_shipped", "invoice", "digest") }

// generateNotifications accepts n notifications and gives most of their deliveries a random outcome.
func (h *history) generateNotifications(n int) {
	for range n {
		h.n++
		in := h.newIntent(strconv.Itoa(h.n), sendFirst, 1+h.rand.IntN(3))
		in.Tenant, in.Type, in.Recipient = pickRandom(h, tenant, tenant, "other"), h.randomType(), h.randomRecipient()
		var whole []string
		for i := range in.Deliveries {
			d := &in.Deliveries[i]
			d.Lane.Account = h.randomAccount()
			if d.Lane.Channel, d.Address.Value = h.randomChannel(), h.randomAddress(); h.rand.IntN(2) == 0 {
				d.Address = notifier.Address{Value: d.Address.Value}
			}
			whole = append(whole, d.Address.Value)
		}
		if h.rand.IntN(8) == 0 {
			in.SendAt = h.clock.Now().Add(time.Minute)
		} else if h.rand.IntN(4) > 0 {
			in.Lease = ledger.FirstLease{Owner: me, Count: 1 + h.rand.IntN(len(in.Deliveries))}
		}
		s := h.accept(in)[0]
		h.addresses[s.ID], h.times = whole, append(h.times, s.AcceptedAt)
		if in.Tenant == tenant {
			h.ids = append(h.ids, s.ID)
		}
		for i := range s.Leased {
			h.endRandomly(&s.Leased[i])
		}
		h.advanceClock(pickRandom(h, 0, time.Microsecond, time.Millisecond, time.Second, time.Minute))
	}
	if h.rand.IntN(2) == 0 {
		h.advanceClock(indexedAfter)
		h.sweep(false)
		h.expire()
	}
}

func (h *history) endRandomly(l *ledger.Leased) {
	done := ledger.Completion{LeaseID: l.LeaseID()}
	switch h.rand.IntN(7) {
	case 0:
		return // stays in flight
	case 1:
		h.returnLease(me, ledger.Return{LeaseID: l.LeaseID(), Reason: pickRandom(h, notifier.ReasonBackoff, notifier.ReasonBreaker), After: time.Minute})
		return
	case 2:
		done.State, done.Reason = rejected, pickRandom(h, refusedBy, notifier.ReasonInvalidAddress)
	case 3:
		done.State, done.Reason = notifier.StateSuppressed, notifier.ReasonCapped
	case 4:
		done.State, done.Reason, done.Called = notifier.StateUnknown, notifier.ReasonReplyLost, true
	default:
		done = h.sentCompletion(l.LeaseID())
	}
	h.complete(me, done)
	for range h.rand.IntN(3) {
		h.advanceClock(time.Microsecond) // evidence with equal timestamps has no defined order
		if h.rand.IntN(4) == 0 {
			h.storeEvidence(me, pickRandom(h, lateSentEvidence(l, h.clock.Now()), lateUnsentEvidence(l)))
			continue
		}
		s := pickRandom(h, notifier.StateSent, delivered, rejected)
		r := newReceipt(l.ID, pickRandom(h, "", "p-1", "p-2"), s, map[notifier.State]notifier.Reason{rejected: pickRandom(h, refusedBy, notifier.ReasonInvalidAddress)}[s])
		r.Complaint = s == delivered && h.rand.IntN(4) == 0
		h.storeReceipt(r)
	}
}

// compareSearches runs n random searches and compares each with a scan of all notifications.
func (h *history) compareSearches(n int) {
	h.Helper()
	var all []*notifier.Notification
	for _, id := range h.ids {
		all = append(all, h.readNotification(id))
	}
	slices.SortFunc(all, func(a, b *notifier.Notification) int { return slices.Compare(b.ID[:], a.ID[:]) })
	for range n {
		f := h.randomFilter()
		var want []notifier.ID
		for _, n := range all {
			if h.matchesFilter(&f, n) {
				want = append(want, n.ID)
			}
		}
		wantEqual(h.world, fmt.Sprintf("%+v", f), h.searchAllPages(notifier.Search{Filter: f, Limit: pickRandom(h, 1, 2, 7, 500)}), want)
	}
}

// compareBatchRead checks that reading notifications together equals reading them singly.
func (h *history) compareBatchRead() {
	h.Helper()
	want := map[notifier.ID]*notifier.Notification{}
	for _, id := range h.ids {
		want[id] = h.readNotification(id)
	}
	ids := append(slices.Clone(h.ids), notifier.NewID(h.clock.Now().AddDate(0, 0, -1), 0, [8]byte{}))
	for name, want := range map[string]map[notifier.ID]*notifier.Notification{tenant: want, "other": {}} {
		got, err := h.l.Notifications(h.ctx, name, ids)
		if err != nil {
			h.Fatalf("read the notifications of %s: %v", name, err)
		}
		wantEqual(h.world, "notifications of "+name, got, want)
	}
}

func (h *history) randomFilter() (f notifier.Filter) {
	maybe := func(percent int, set func()) {
		if h.rand.IntN(100) < percent {
			set()
		}
	}
	maybe(20, func() { f.Type = h.randomType() })
	maybe(25, func() { f.Channel = h.randomChannel() })
	maybe(50, func() { f.State = pickRandom(h, notifier.AllStates()...) })
	maybe(25, func() {
		f.Reason = pickRandom(h, notifier.ReasonDue, notifier.ReasonBackoff, notifier.ReasonScheduled, refusedBy, notifier.ReasonInvalidAddress, notifier.ReasonReplyLost, notifier.ReasonTooLate)
	})
	maybe(25, func() { f.Recipient = h.randomRecipient() })
	maybe(25, func() { f.Address = h.randomAddress() })
	maybe(15, func() { f.Since = pickRandom(h, h.times...) })
	maybe(15, func() { f.Until = pickRandom(h, h.times...) })
	maybe(15, func() { f.Account = h.randomAccount() })
	maybe(15, func() { f.EndedSince = pickRandom(h, h.times...) })
	maybe(15, func() { f.EndedUntil = pickRandom(h, h.times...) })
	maybe(20, func() { f.Unfinished = true })
	return f
}

// matchesFilter is the reference implementation of a filter.
func (h *history) matchesFilter(f *notifier.Filter, n *notifier.Notification) bool {
	if f.Type != "" && f.Type != n.Type || f.Recipient != "" && f.Recipient != n.Recipient ||
		n.AcceptedAt.Before(f.Since) || !f.Until.IsZero() && !n.AcceptedAt.Before(f.Until) {
		return false
	}
	for i := range n.Deliveries {
		d := &n.Deliveries[i]
		if (f.Channel == "" || f.Channel == d.Channel) && (f.State == "" || f.State == d.State) && (f.Reason == "" || f.Reason == d.Reason) &&
			(f.Account == "" || f.Account == d.Account) && (f.EndedSince.IsZero() || d.State.Finished() && !d.EndedAt.Before(f.EndedSince)) &&
			(f.EndedUntil.IsZero() || d.State.Finished() && d.EndedAt.Before(f.EndedUntil)) &&
			(!f.Unfinished || !d.State.Finished()) &&
			(f.Address == "" || notifier.Folded(f.Address) == notifier.Folded(h.addresses[n.ID][i])) {
			return true
		}
	}
	return false
}
