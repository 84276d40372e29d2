package route

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// loadForRepair gives each original delivery its ordinal as its effect key. A redrive shares its original's.
func (all deliveries) loadForRepair() *Notification {
	n := all.load()
	for i, d := range n.Deliveries {
		d.EffectKey = fmt.Sprint(i)
		if d.RedriveOf != (notifier.DeliveryID{}) {
			d.EffectKey = n.Deliveries[d.RedriveOf.Ordinal].EffectKey
		}
	}
	return n
}

// A record is a journal.Record about delivery 0, 20 seconds after its acceptance, unless its methods change that.
type record journal.Record

func newRecord(kind journal.Kind, state notifier.State, reason notifier.Reason) record {
	r := record{Kind: kind, At: at(20 * time.Second), State: state, Reason: reason}
	r.ID.Notification = deliveries{}.load().ID
	return r.of(0)
}

func (r record) of(ordinal uint16) record {
	r.ID.Ordinal = ordinal
	r.Effect = journal.EffectDigest(fmt.Sprint(ordinal))
	return r
}

func (r record) at(d time.Duration) record {
	r.At = at(d)
	return r
}

// ofRedrive makes r concern a redrive of its delivery.
func (r record) ofRedrive(ordinal uint16) record {
	r.ID.Ordinal = ordinal
	r.Redrive = true
	return r
}

// ofLostRequest makes r concern an earlier notification with the same idempotency key.
func (r record) ofLostRequest() record {
	r.ID.Notification = notifier.NewID(at(-time.Hour), 0, [8]byte{})
	return r
}

// toOtherAddress makes r concern an address in the given hop that the resubmitted request lacks.
func (r record) toOtherAddress(hop uint8) record {
	r.Effect = journal.EffectDigest("other")
	r.Hop = hop
	return r.ofLostRequest()
}

func (r record) whole() record {
	r.Whole = true
	return r
}

var (
	lostPermit    = newRecord(journal.Permit, "", "")
	lostSent      = newRecord(journal.Result, notifier.StateSent, "")
	lostRejection = newRecord(journal.Result, notifier.StateRejected, notifier.ReasonInvalidAddress)
	lostUnknown   = newRecord(journal.Result, notifier.StateUnknown, notifier.ReasonReplyLost)
	lostDelivered = newRecord(journal.Receipt, notifier.StateDelivered, "")
	lostBounce    = newRecord(journal.Receipt, notifier.StateRejected, notifier.ReasonRefused)
	lostCancel    = newRecord(journal.Cancel, "", notifier.ReasonCaller)
	lostOverride  = newRecord(journal.Cancel, "", notifier.ReasonOperator)
	lostAsSent    = newRecord(journal.Resolution, notifier.StateSent, "")
	lostAsNotSent = newRecord(journal.Resolution, "", "")
	lostErasure   = newRecord(journal.Erasure, "", "")
)

type records []record

func (all records) repair(n *Notification) {
	var converted []journal.Record
	for _, r := range all {
		converted = append(converted, journal.Record(r))
	}
	n.Repair(converted, at(time.Minute))
}

// describeRepair lists each delivery's state and reason, with a star for each possible effect and its new evidence.
func describeRepair(n *Notification) string {
	names := map[ledger.EvidenceKind]string{ledger.EvidenceLate: "late", ledger.EvidenceCancel: "cancel", ledger.EvidencePerson: "resolution"}
	var all []string
	for _, d := range n.Deliveries {
		text := strings.TrimSuffix(fmt.Sprint(d.View.State, "/", d.View.Reason), "/") + strings.Repeat("*", d.View.PossibleEffects)
		for _, e := range n.Plan.Evidence {
			if _, isReceipt := e.Kind.Receipt(); isReceipt && e.ID == d.ID {
				text += " +receipt"
			} else if e.ID == d.ID {
				text += " +" + names[e.Kind]
			}
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

func TestRepair(t *testing.T) {
	var (
		pending      = deliveries{unrouted(claimFirst)}
		permitted    = deliveries{unrouted(claimFirst, inFlight)}
		redriven     = deliveries{unrouted(invalid), unrouted(redriveOf(0, 15*time.Second))}.with(claimFirst)
		sendRoute    = deliveries{hop(1), hop(2), hop(3)}
		claimRoute   = sendRoute.with(claimFirst)
		beforeResend = 12 * time.Second
	)
	const (
		waiting  = "pending/next_channel"
		givenUp  = "suppressed/gave_up"
		rejected = "rejected/invalid_address"
		lost     = "unknown/worker_lost*"
	)
	for _, c := range []struct {
		name       string
		deliveries deliveries
		records    records
		want       string
	}{
		{"no records", pending, nil, "pending/due"},
		{"sent", pending, records{lostSent}, "sent*"},
		{"rejected", pending, records{lostRejection}, rejected},
		{"unknown", pending, records{lostUnknown}, "unknown/reply_lost*"},
		{"result of a sibling", deliveries{unrouted(), unrouted()}, records{lostSent.of(1)}, "pending/due, sent*"},
		{"result of a leased send_first delivery", deliveries{unrouted(inFlight)}, records{lostSent}, "sent*"},
		{"result that the ledger has", deliveries{unrouted(sent)}, records{lostSent}, "sent*"},
		{"result of a delivery that ended as unknown", deliveries{unrouted(unknown)}, records{lostSent}, "unknown/reply_lost* +late"},
		{"open permit", pending, records{lostPermit}, lost},
		{"open permit after a rejection", pending, records{lostRejection, lostPermit}, lost},
		{"permit that the ledger has", permitted, records{lostPermit}, "sending"},
		{"result of a permit that the ledger has", permitted, records{lostSent}, "sent*"},

		{"cancellation", pending, records{lostCancel}, "cancelled/caller +cancel"},
		{"two cancellations", pending, records{lostCancel, lostOverride.at(30 * time.Second)}, "cancelled/caller +cancel"},
		{"cancellation of a sibling", deliveries{unrouted(), unrouted()}, records{lostCancel.of(1)}, "pending/due, cancelled/caller +cancel"},
		{"cancellation during a call", pending, records{lostCancel, lostSent}, "sent* +cancel"},
		{"cancellation of a permit that the ledger has", permitted, records{lostCancel}, lost + " +cancel"},
		{"cancellation of a finished delivery", deliveries{unrouted(sent)}, records{lostCancel}, "sent*"},
		{"later cancellation of the whole", deliveries{unrouted(sent)}, records{lostCancel, lostCancel.whole().at(time.Minute)}, "sent* +cancel"},
		{"resolution", deliveries{unrouted(unknown)}, records{lostAsNotSent}, "unknown/reply_lost* +resolution"},
		{"resolution that the ledger has", deliveries{unrouted(unknown, resolvedAs(ledger.ResolutionOutcome(false)))}, records{lostAsNotSent}, "unknown/reply_lost*"},
		{"resolution of an open permit", pending, records{lostPermit, lostAsSent}, lost + " +resolution"},
		{"resolution as sent without a call", pending, records{lostAsSent}, "sent* +resolution"},
		{"resolution as not sent without a call", pending, records{lostAsNotSent}, "pending/due"},
		{"erasure", deliveries{unrouted(), unrouted(), unrouted(sent)}, records{lostErasure, lostSent}, "sent* +cancel, cancelled/forgotten +cancel, sent*"},
		{"receipt without its call", pending, records{lostDelivered}, "delivered* +receipt"},
		{"bounce", pending, records{lostSent, lostBounce}, "rejected/refused* +receipt"},
		{"receipt that the ledger has", deliveries{unrouted(delivered)}, records{lostDelivered}, "delivered*"},

		{"redrive: result of its original", redriven, records{lostRejection}, rejected + ", pending/due"},
		{"redrive: cancellation of its original", redriven, records{lostCancel}, rejected + ", pending/due"},
		{"redrive: own result", redriven, records{lostSent.ofRedrive(1)}, rejected + ", sent*"},
		{"redrive: own rejection", redriven, records{lostRejection.ofRedrive(1)}, rejected + ", " + rejected},
		{"redrive: rejection of an earlier, lost one", redriven, records{lostRejection.ofRedrive(1).at(beforeResend)}, rejected + ", pending/due"},
		{"redrive: send of an earlier, lost one", redriven, records{lostSent.ofRedrive(1).at(beforeResend)}, rejected + ", sent*"},
		{"redrive: cancellation within its millisecond", deliveries{unrouted(invalid), unrouted(redriveOf(0, 20*time.Second+time.Microsecond))},
			records{lostCancel.ofRedrive(1)}, rejected + ", cancelled/caller +cancel"},
		{"lost redrive that was sent", pending, records{lostRejection, lostSent.ofRedrive(1)}, "sent*"},
		{"lost redrive after a bounce", deliveries{unrouted(sent)}, records{lostBounce, lostSent.ofRedrive(1)}, "sent*"},
		{"lost redrive of a rejection that the ledger has", deliveries{unrouted(invalid)}, records{lostDelivered.ofRedrive(1)}, rejected},
		{"lost redrive that was cancelled", pending, records{lostCancel.ofRedrive(1)}, "pending/due"},

		{"claim_first route: first hop sent", claimRoute, records{lostSent}, "sent*, " + givenUp + ", " + givenUp},
		{"claim_first route: first hop rejected", claimRoute, records{lostRejection}, rejected + ", pending/due, " + waiting},
		{"claim_first route: open permit", claimRoute, records{lostPermit}, lost + ", " + givenUp + ", " + givenUp},
		{"claim_first route: second hop sent", claimRoute, records{lostSent.of(1)}, givenUp + ", sent*, " + givenUp},
		{"claim_first route: second hop rejected", claimRoute, records{lostRejection.of(1)}, givenUp + ", " + rejected + ", pending/due"},
		{"send_first route: second hop sent", sendRoute, records{lostSent.of(1)}, givenUp + ", sent*, " + givenUp},
		{"send_first route: leased hop, second hop sent", deliveries{hop(1, inFlight), hop(2)}, records{lostSent.of(1)}, givenUp + ", sent*"},
		{"send_first route: second hop rejected", sendRoute, records{lostRejection.of(1)}, "pending/due, " + rejected + ", pending/due"},
		{"send_first route: bounce", sendRoute, records{lostSent, lostBounce}, "rejected/refused* +receipt, pending/due, " + waiting},

		{"resubmission", pending, records{lostSent.ofLostRequest()}, "sent*"},
		{"resubmission with another address", pending, records{lostSent.toOtherAddress(0)}, "pending/due"},
		{"claim_first route without the fallback that was sent", claimRoute, records{lostSent.toOtherAddress(2)}, lost + ", " + givenUp + ", " + givenUp},
		{"claim_first route without the fallback that was rejected", claimRoute, records{lostRejection.toOtherAddress(2)}, "pending/due, " + waiting + ", " + waiting},
		{"send_first route without the fallback that was sent", sendRoute, records{lostSent.toOtherAddress(2)}, "pending/due, " + waiting + ", " + waiting},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := c.deliveries.loadForRepair()
			if n.Deliveries[0].Terms.Hop > 0 {
				n.Position = Position{Hop: 1, Deadline: at(2 * time.Minute), Due: at(2 * time.Minute)}
			}
			c.records.repair(n)
			if n.Plan.Moved { // the sweep advances a route that is due
				if err := n.Advance(at(time.Minute), Options{}, noSuppression); err != nil {
					t.Fatal(err)
				}
			}
			if got := describeRepair(n); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestRepair_RepeatedAndReorderedRecords(t *testing.T) {
	kinds := records{lostPermit, lostSent, lostRejection, lostUnknown, lostDelivered, lostBounce, lostCancel, lostCancel.whole(), lostOverride,
		lostAsSent, lostAsNotSent, lostErasure}
	shapes := []deliveries{
		{unrouted(), unrouted(inFlight), unrouted(sent)},
		{unrouted(invalid), unrouted(), unrouted(redriveOf(0, 15*time.Second))},
		{hop(1), hop(2), hop(3)},
		{hop(1, inFlight), hop(1, cc), hop(2)},
	}
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		shape := shapes[random.IntN(len(shapes))]
		if random.IntN(2) == 0 {
			shape = shape.with(claimFirst)
		}
		var all records
		for range 1 + random.IntN(5) {
			r := kinds[random.IntN(len(kinds))].of(uint16(random.IntN(2))).at(time.Duration(random.IntN(3)) * 10 * time.Second)
			variants := records{r, r, r, r.ofLostRequest(), r.ofRedrive(2), r.toOtherAddress(2)}
			r = variants[random.IntN(len(variants))]
			all = append(all, r)
			if r.Kind == journal.Resolution && r.State == "" { // only a call can be resolved as not sent
				r.Kind = journal.Permit
				all = append(all, r)
			}
		}
		shuffled := slices.Concat(all, all[:random.IntN(len(all))])
		random.Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
		want, got := shape.loadForRepair(), shape.loadForRepair()
		all.repair(want)
		shuffled.repair(got)
		summarize := func(n *Notification) []any {
			return []any{describeRepair(n), describePlan(&n.Plan), n.Plan.LostSends, n.Plan.Evidence, n.Position}
		}
		if d := cmp.Diff(summarize(want), summarize(got)); d != "" {
			t.Fatalf("seed %d: the order matters:\n%s", seed, d)
		}
		got.Plan = Plan{}
		all.repair(got)
		if plan := describePlan(&got.Plan); plan != "" || len(got.Plan.Evidence) > 0 {
			t.Fatalf("seed %d: a second repair plans %q and yields %q after %q", seed, plan, describeRepair(got), describeRepair(want))
		}
	}
}
