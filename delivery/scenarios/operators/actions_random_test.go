package operators

import (
	"context"
	"errors"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// TestOperatorActions_Random runs random operator actions against a running engine and
// checks the guarantees against the provider's log. The seed fixes the sequence of
// actions, but not how they interleave with attempts.
func TestOperatorActions_Random(t *testing.T) {
	t.Parallel()
	deliverytest.OnSampledLedgers(t, func(t *testing.T, l deliverytest.CheckedLedger, sole bool) {
		p := &lossyProvider{effects: map[notifier.DeliveryID]int{}}
		e, _, stop := deliverytest.StartEngine(t, l, sole, func(c *delivery.Config, policies map[string]string) {
			policies["alert"] = strings.Replace(policies["alert"], "max_unknown: 3", "max_unknown: 2", 1)
			c.Accounts[notifier.ChannelAPNs]["shop"] = delivery.Account{Channel: p}
		})
		defer stop()
		o := &randomOperator{World: &deliverytest.World{T: t, Engine: e}, log: p, rand: rand.New(rand.NewPCG(*deliverytest.ActionsSeed, 0)),
			frozen: map[notifier.DeliveryID]int{}}
		// Whether an action finds a delivery pending depends on scheduling, so rounds continue until each kind has.
		const minRounds, maxRounds = 8, 200
		for round := 0; round < minRounds || round < maxRounds && !o.exercisedAll(); round++ {
			o.runRound("u_" + deliverytest.NumberedKey(round))
		}
		stop()
		for _, problem := range l.Check(context.Background()) {
			t.Errorf("ledger invariant: %s", problem)
		}
		t.Logf("seed %d: %+v", *deliverytest.ActionsSeed, o.seen)
		if !o.exercisedAll() {
			t.Error("the run did not exercise every guarantee")
		}
	})
}

// lossyProvider logs the messages that it accepts, and loses most of its responses.
type lossyProvider struct {
	deliverytest.ReceiptProvider
	mu      sync.Mutex
	effects map[notifier.DeliveryID]int
}

func (p *lossyProvider) Send(_ context.Context, c *channels.Call) channels.Result {
	if c.Guard.Pass() != nil {
		return deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonGate)
	}
	h := fnv.New64a()
	h.Write(append([]byte(c.Delivery.Key+c.Delivery.Address.Value), byte(c.Delivery.ID.Ordinal), byte(c.Fence)))
	roll := rand.New(rand.NewPCG(*deliverytest.ActionsSeed, h.Sum64())).IntN(10)
	time.Sleep(2 * time.Millisecond)
	switch roll {
	case 0, 1:
		return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonUnreachable, Again: true}
	case 2:
		return deliverytest.NewResult(notifier.OutcomeRejected, notifier.ReasonRefused)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.effects[c.Delivery.ID]++
	if roll == 3 {
		return deliverytest.NewResult(notifier.OutcomeSent, "")
	}
	return deliverytest.LostReply
}

func (p *lossyProvider) messageCounts() map[notifier.DeliveryID]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.effects)
}

// randomOperator performs random operator actions, on one recipient's notifications per round. Each action takes a
// random number, choice, whose bits select the action's variant and target.
type randomOperator struct {
	*deliverytest.World
	log       *lossyProvider
	rand      *rand.Rand
	recipient string
	ids       []notifier.ID
	// frozen maps each stopped delivery to the most messages that the provider may receive for it.
	frozen map[notifier.DeliveryID]int
	seen   struct{ redriven, skipped, cancelled, tooLate, stoppedByReceipt int }
}

func (o *randomOperator) exercisedAll() bool {
	return min(o.seen.redriven, o.seen.skipped, o.seen.cancelled, o.seen.stoppedByReceipt) > 0
}

func (o *randomOperator) runRound(recipient string) {
	o.recipient, o.ids = recipient, nil
	o.acceptNotifications()
	o.waitAllFinished()
	steps := []func(uint64){o.postRandomReceipts, o.cancel, o.resolveAndRedrive, o.resolveAndRedrive, o.redriveSome, o.actWhilePaused}
	for _, i := range o.rand.Perm(len(steps)) {
		steps[i](o.rand.Uint64())
	}
	o.waitAllFinished()
	effects, redriven := o.log.messageCounts(), map[notifier.DeliveryID]bool{}
	for _, id := range o.ids {
		n := o.notification(id)
		for _, d := range n.Deliveries {
			got := effects[d.ID]
			if got > d.PossibleEffects || n.Order == notifier.OrderClaimFirst && got > 1 {
				o.T.Errorf("%s (%s) has %d effects and possible_effects %d", d.ID, n.Order, got, d.PossibleEffects)
			}
			if limit, ok := o.frozen[d.ID]; ok && got > limit {
				o.T.Errorf("%s was sent after a cancellation or a receipt had stopped it", d.ID)
			}
			if d.RedriveOf != (notifier.DeliveryID{}) && redriven[d.RedriveOf] {
				o.T.Errorf("%s was redriven twice", d.RedriveOf)
			}
			redriven[d.RedriveOf] = true
		}
	}
}

// requireNoErrorButConflict fails the test on any error except a state conflict, which random actions often cause.
func (o *randomOperator) requireNoErrorButConflict(err error) {
	o.T.Helper()
	if e, ok := errors.AsType[*notifier.Error](err); err != nil && (!ok || e.Code != notifier.CodeStateConflict) {
		o.T.Fatal(err)
	}
}

func (o *randomOperator) notification(id notifier.ID) *notifier.Notification {
	n, err := o.Engine.Notification(o.T.Context(), "default", id)
	o.requireNoErrorButConflict(err)
	return n
}

func (o *randomOperator) deliveries() (all []notifier.DeliveryState) {
	for _, id := range o.ids {
		all = append(all, o.notification(id).Deliveries...)
	}
	return all
}

func (o *randomOperator) pickDelivery(choice uint64) notifier.DeliveryID {
	all := o.deliveries()
	return all[choice>>8%uint64(len(all))].ID
}

func (o *randomOperator) waitAllFinished() {
	for _, id := range o.ids {
		o.WaitDeliveries(id)
	}
}

func (o *randomOperator) acceptNotifications() {
	for _, typ := range []string{"alert", "nudge", "nudge"} {
		req := deliverytest.NewRequest(typ, o.recipient+deliverytest.NumberedKey(len(o.ids)))
		req.Recipient = o.recipient
		if o.rand.IntN(4) == 0 {
			req.To[notifier.ChannelAPNs] = append(req.To[notifier.ChannelAPNs], notifier.Address{Value: "tablet"})
		}
		o.ids = append(o.ids, o.Accept(req).ID)
	}
}

// actWhilePaused creates redrives during a pause. Before resuming, it posts receipts and sometimes cancels.
func (o *randomOperator) actWhilePaused(choice uint64) {
	o.acceptNotifications()
	o.waitAllFinished()
	p, err := o.Engine.Pause(notifier.Pause{Channel: notifier.ChannelAPNs, Cause: notifier.PauseOperator, By: "operator"})
	o.requireNoErrorButConflict(err)
	o.runBulkAction(o.randomSelection(choice), func(s notifier.Selection) (notifier.Acted, error) {
		return o.Engine.ResolveAll(o.T.Context(), s, notifier.Resolution{Force: true}, &notifier.Redrive{})
	})
	o.acceptNotifications()
	o.postRandomReceipts(o.rand.Uint64())
	if o.rand.IntN(3) == 0 {
		o.cancel(o.rand.Uint64())
	}
	_, err = o.Engine.Resume(p.ID, "operator", "")
	o.requireNoErrorButConflict(err)
}

// postRandomReceipts posts receipts for about half of the messages in the provider's log. Once a receipt has been
// acknowledged, a pending redrive of that message must never be sent.
func (o *randomOperator) postRandomReceipts(choice uint64) {
	effects := o.log.messageCounts()
	for i, original := range o.deliveries() {
		if effects[original.ID] == 0 || choice>>(i%64)&1 == 0 {
			continue
		}
		o.PostReceipt("apns.shop", deliverytest.NewReceipt(original.ID, notifier.StateDelivered, ""))
		parent := original.ID
		for _, d := range o.notification(parent.Notification).Deliveries {
			if d.RedriveOf != parent {
				continue
			}
			if parent = d.ID; d.State == notifier.StatePending {
				o.markStopped(&d)
				o.seen.stoppedByReceipt++
			}
		}
	}
}

// markStopped records that d must start no further attempt.
func (o *randomOperator) markStopped(d *notifier.DeliveryState) {
	if _, ok := o.frozen[d.ID]; !ok {
		o.frozen[d.ID] = d.PossibleEffects
	}
}

// runBulkAction repeats call with each returned cursor until the action is complete, and returns the totals.
func (o *randomOperator) runBulkAction(s notifier.Selection, call func(notifier.Selection) (notifier.Acted, error)) (done, refused int) {
	for more := true; more; more = s.Cursor != "" {
		got, err := call(s)
		o.requireNoErrorButConflict(err)
		done, refused, s.Cursor = done+got.Done, refused+got.Refused, got.Next
		o.seen.skipped += got.Skipped
	}
	return done, refused
}

// cancel cancels by id or by filter, twice, while new deliveries are in flight.
func (o *randomOperator) cancel(choice uint64) {
	o.acceptNotifications()
	by := notifier.Cancellation{Reason: notifier.ReasonOperator, By: "operator"}
	for range 2 {
		var matched []notifier.DeliveryState
		tooLate := 0
		if choice&1 == 0 {
			n, err := o.Engine.Cancel(o.T.Context(), "default", o.ids[len(o.ids)-1], by)
			o.requireNoErrorButConflict(err)
			matched, tooLate = n.Deliveries, n.Counts[notifier.StateSending]
		} else {
			var done int
			done, tooLate = o.runBulkAction(deliverytest.NewSelection(notifier.Filter{Recipient: o.recipient}),
				func(s notifier.Selection) (notifier.Acted, error) {
					return o.Engine.CancelAll(o.T.Context(), s, by)
				})
			matched = o.deliveries()
			o.seen.cancelled += done
		}
		o.seen.tooLate += tooLate
		for _, d := range matched {
			if o.markStopped(&d); d.State.Finished() {
				continue
			}
			flagged := slices.ContainsFunc(d.Acts, func(a notifier.ActView) bool { return a.Act == notifier.ActCancel })
			if tooLate--; tooLate < 0 || !flagged || d.State != notifier.StateSending {
				o.T.Errorf("%s is %s: it was neither cancelled nor reported too late", d.ID, d.State)
			}
		}
	}
}

func (o *randomOperator) randomSelection(choice uint64) notifier.Selection {
	s := deliverytest.NewSelection(notifier.Filter{Recipient: o.recipient})
	if choice&2 == 0 {
		s.IncludeRedrivesBefore = time.Now()
	}
	if choice&12 == 0 {
		s.State = notifier.StateRejected
	}
	return s
}

func (o *randomOperator) resolveAndRedrive(choice uint64) {
	s, r := o.randomSelection(choice), notifier.Resolution{ID: o.pickDelivery(choice), Force: true, Sent: choice&0x70 == 0}
	o.runActionTwice(func() {
		if choice&1 == 0 {
			o.runBulkAction(s, func(s notifier.Selection) (notifier.Acted, error) {
				return o.Engine.ResolveAll(o.T.Context(), s, r, &notifier.Redrive{})
			})
			return
		}
		_, _, err := o.Engine.Resolve(o.T.Context(), "default", r)
		o.requireNoErrorButConflict(err)
		_, _, err = o.Redrive(r.ID)
		o.requireNoErrorButConflict(err)
	})
}

func (o *randomOperator) redriveSome(choice uint64) {
	s, id := o.randomSelection(choice), o.pickDelivery(choice)
	o.runActionTwice(func() {
		if choice&1 == 0 {
			o.runBulkAction(s, func(s notifier.Selection) (notifier.Acted, error) {
				return o.Engine.RedriveAll(o.T.Context(), s, notifier.Redrive{})
			})
			return
		}
		_, _, err := o.Redrive(id)
		o.requireNoErrorButConflict(err)
	})
}

// runActionTwice runs an action, waits for all deliveries to finish, and runs the action again. Neither run may resolve or
// redrive a delivery that the action itself created.
func (o *randomOperator) runActionTwice(action func()) {
	existed := map[notifier.DeliveryID]bool{}
	for _, d := range o.deliveries() {
		existed[d.ID] = true
	}
	action()
	o.waitAllFinished()
	action()
	for _, d := range o.deliveries() {
		if existed[d.ID] {
			continue
		}
		if o.seen.redriven++; len(d.Acts) > 0 {
			o.T.Errorf("the action selected its own output %s: %+v", d.ID, d.Acts)
		}
	}
}
