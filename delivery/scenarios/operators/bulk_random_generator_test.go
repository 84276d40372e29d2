package operators

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// twinWebhookType is the only type with webhooks and retries.
const twinWebhookType = "paid"

// oneOf returns a random choice. Repeat a choice to make it more likely.
func oneOf[T any](r *rand.Rand, choices ...T) T { return deliverytest.PickOne(r, choices) }

// sometimes returns value once in n calls, and otherwise the zero value.
func sometimes[T any](w *twins, n int, value T) (zero T) {
	if w.oneIn(n) {
		return value
	}
	return zero
}

func (w *twins) oneIn(n int) bool { return w.rand.IntN(n) == 0 }

// applyRandomEvent changes both tenants in the same way, or leaves both as they are.
func (w *twins) applyRandomEvent() {
	switch w.rand.IntN(10) {
	case 0:
		w.runEngine(w.acceptRandom)
	case 1:
		w.runEngine(w.cancelRandom)
	case 2, 3:
		w.runEngine(w.postRandomReceipts)
	case 4, 5:
		w.togglePause()
	case 6:
		w.skipHour()
	case 7:
		w.expireRandom()
	}
	w.idleAt = append(w.idleAt, w.now())
}

// randomRequest returns a request without a tenant or recipient.
func (w *twins) randomRequest() notifier.Request {
	typ := oneOf(w.rand, "send_first", "send_first_route", "send_first_route", "claim_first", "claim_first_route", twinWebhookType)
	req := deliverytest.NewRequest(typ, deliverytest.NumberedKey(len(w.ids[bulkTenant])))
	if w.oneIn(10) {
		req.SendAt = w.now().Add(48 * time.Hour)
	} else if typ != twinWebhookType && w.oneIn(2) {
		req.ExpiresAt = w.now().Add(30 * time.Minute)
	}
	return req
}

func twinChannels(typ string) []notifier.Channel {
	if typ == twinWebhookType {
		return []notifier.Channel{notifier.ChannelEmail, notifier.ChannelWebhook}
	}
	return []notifier.Channel{notifier.ChannelAPNs, notifier.ChannelFCM, notifier.ChannelEmail}
}

// addressTo gives a request one or two of a recipient's addresses on each channel.
func (w *twins) addressTo(req notifier.Request, recipient string) notifier.Request {
	req.Recipient = recipient
	req.To = map[notifier.Channel][]notifier.Address{}
	for _, channel := range twinChannels(req.Type) {
		for i := range oneOf(w.rand, 1, 1, 2) {
			address := fmt.Sprintf("%s.%s%d@example.com", recipient, channel, i)
			req.To[channel] = append(req.To[channel], notifier.Address{Value: address})
		}
	}
	return req
}

func (w *twins) acceptRandom() { w.acceptForBoth(w.randomRequest()) }

func (w *twins) acceptForBoth(req notifier.Request) {
	req = w.addressTo(req, oneOf(w.rand, "ann", "bob"))
	w.sender.setSeed(req.Key, w.rand.Uint64())
	for _, req.Tenant = range twinTenants {
		w.ids[req.Tenant] = append(w.ids[req.Tenant], w.Accept(req).ID)
	}
}

func (w *twins) acceptRandomFanout() {
	shared := w.randomRequest()
	for _, recipient := range []string{"ann", "bob", "eve"} {
		member := w.addressTo(shared, recipient)
		seed := w.rand.Uint64()
		for _, shared.Tenant = range twinTenants {
			f, err := w.Engine.Fanouts.Open(w.T.Context(), &shared, func() bool { return true })
			w.require(err)
			member.Tenant = f.Tenant
			member.Key = fanout.MemberKey(f.ID, recipient)
			member.FanoutClosesAt = f.ClosesAt
			w.sender.setSeed(member.Key, seed)
			id := w.Accept(member).ID
			w.ids[f.Tenant] = append(w.ids[f.Tenant], id)
			w.fanoutKeys[id] = f.Key
		}
	}
}

// cancelRandom cancels a whole notification, even if it has ended.
func (w *twins) cancelRandom() {
	i := w.rand.IntN(len(w.ids[bulkTenant]))
	for tenant, ids := range w.ids {
		_, err := w.Engine.Cancel(w.T.Context(), tenant, ids[i], notifier.Cancellation{Reason: notifier.ReasonCaller, By: "shop"})
		w.require(err)
	}
}

// togglePause ends the active pause. If there is none, it accepts a notification whose type or channel it has paused.
func (w *twins) togglePause() {
	if w.activePause.ID != "" {
		w.Resume(w.activePause.ID)
		w.activePause = notifier.Pause{}
		w.runEngine()
		return
	}
	req := w.randomRequest()
	channel := deliverytest.PickOne(w.rand, twinChannels(req.Type))
	w.activePause = w.Pause(oneOf(w.rand, notifier.Pause{Type: req.Type}, notifier.Pause{Channel: channel}))
	w.runEngine(func() { w.acceptForBoth(req) })
}

// skipHour lets short-lived notifications expire, and ends the cooldown of failed webhooks.
func (w *twins) skipHour() {
	w.skipped.Add(int64(time.Hour))
	_, err := w.store.Expire(w.T.Context(), 1000)
	w.require(err)
	w.runEngine()
}

// expireRandom accepts a notification that expires without an attempt.
func (w *twins) expireRandom() {
	req := w.randomRequest()
	req.SendAt = w.now().Add(20 * time.Minute)
	req.ExpiresAt = w.now().Add(30 * time.Minute)
	w.runEngine(func() { w.acceptForBoth(req) })
	w.skipHour()
}

// postRandomReceipts reports on at most one delivery of each notification. Most receipts are bounces, which resume routes.
func (w *twins) postRandomReceipts() {
	for i, n := range w.notifications(bulkTenant) {
		sent := slices.IndexFunc(n.Deliveries, func(d notifier.DeliveryState) bool { return d.State == notifier.StateSent })
		if sent < 0 || w.oneIn(3) {
			continue
		}
		d := n.Deliveries[sent]
		receipt := deliverytest.NewReceipt(d.ID, notifier.StateRejected, notifier.ReasonRefused)
		if w.oneIn(5) {
			receipt = deliverytest.NewReceipt(d.ID, notifier.StateDelivered, "")
		}
		for _, ids := range w.ids {
			receipt.Delivery.Notification = ids[i]
			w.PostReceipt(string(d.Channel)+"."+d.Account, receipt)
		}
	}
}

// randomDelivery returns one of the bulk tenant's deliveries. It picks the reason first, so that a rare reason is
// tested as often as a common one.
func (w *twins) randomDelivery() (*notifier.Notification, *notifier.DeliveryState) {
	type candidate struct {
		n *notifier.Notification
		d *notifier.DeliveryState
	}
	var reasons []notifier.Reason
	candidates := map[notifier.Reason][]candidate{}
	for _, n := range w.notifications(bulkTenant) {
		for i, d := range n.Deliveries {
			if candidates[d.Reason] == nil {
				reasons = append(reasons, d.Reason)
			}
			candidates[d.Reason] = append(candidates[d.Reason], candidate{n, &n.Deliveries[i]})
		}
	}
	c := deliverytest.PickOne(w.rand, candidates[deliverytest.PickOne(w.rand, reasons)])
	return c.n, c.d
}

// randomAction picks a delivery, and returns an action that suits its state, with a filter on some of its fields.
func (w *twins) randomAction() *twinAction {
	n, d := w.randomDelivery()
	a := &twinAction{
		fanoutKey:  sometimes(w, 3, w.fanoutKeys[n.ID]),
		useCursors: w.oneIn(2),
		filter: notifier.Filter{
			Type:      sometimes(w, 3, n.Type),
			Channel:   sometimes(w, 2, d.Channel),
			Account:   sometimes(w, 4, d.Account),
			Recipient: sometimes(w, 6, n.Recipient),
			Address:   sometimes(w, 6, w.addressOf(d.ID)),
		},
	}
	if w.oneIn(6) {
		limit := oneOf(w.rand, &a.filter.Since, &a.filter.Until, &a.filter.EndedSince, &a.filter.EndedUntil)
		*limit = deliverytest.PickOne(w.rand, w.idleAt)
	}
	if d.State == notifier.StatePending {
		w.chooseForPending(a, d)
	} else {
		w.chooseForFinished(a, d)
	}
	return a
}

func (w *twins) chooseForPending(a *twinAction, d *notifier.DeliveryState) {
	a.filter.Reason = oneOf(w.rand, d.Reason, d.Reason, "")
	if d.Channel == notifier.ChannelWebhook && !w.oneIn(4) {
		a.kind = twinRetry
		a.filter.State = d.State
		return
	}
	a.kind = twinCancel
	a.filter.State = sometimes(w, 2, d.State)
}

func (w *twins) chooseForFinished(a *twinAction, d *notifier.DeliveryState) {
	a.kind = oneOf(w.rand, twinRedrive, twinRedrive, twinRedrive, twinResolveRedrive, twinResolveRedrive, twinResolveSent, twinResolveNotSent)
	a.cutoff = sometimes(w, 3, deliverytest.PickOne(w.rand, w.idleAt))
	a.expiresAt = sometimes(w, 2, w.now().Add(72*time.Hour))
	switch d.State {
	case notifier.StateDead, notifier.StateUnknown:
		a.filter.State = sometimes(w, 2, d.State)
		a.filter.Reason = sometimes(w, 3, d.Reason)
	case notifier.StateRejected, notifier.StateExpired:
		a.filter.State = d.State
		a.filter.Reason = sometimes(w, 3, d.Reason)
	case notifier.StateSuppressed:
		a.filter.State = d.State
		a.filter.Reason = d.Reason
	case notifier.StatePending, notifier.StateSending, notifier.StateSent, notifier.StateDelivered, notifier.StateCancelled:
		return // the action selects its default states
	}
	if w.oneIn(4) { // like the dashboard's groups
		a.filter.Unhandled = true
		a.filter.Unreached = a.filter.State != "" && w.oneIn(2)
	}
}
