package demo

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/text/phrase"
)

// The example types that the demo sends.
const (
	orderShipped = "order_shipped" // send_first: apns, fcm, webpush, email
	loginCode    = "login_code"    // send_first: apns, then sms
	paymentEvent = "payment_event" // send_first: webhook
	weeklyDigest = "weekly_digest" // claim_first: email
	priceDrop    = "price_drop"    // claim_first: apns, fcm
	appointment  = "appointment"   // send_first: sms
	receipt      = "receipt"       // send_first: email
)

// Scene demonstrates one failure and how notifier handles it.
type Scene struct {
	Name, Title string
	play        func(*demo, context.Context) error
	// Moral is the conclusion, which is printed if the scene had the expected result.
	Moral string
	// Main scenes run by default.
	Main bool
}

// Scenes returns all scenes in order.
func Scenes() []Scene {
	return []Scene{
		{"repeats", "a client sends the same request 20 times", (*demo).playReplays,
			"the idempotency key turns 20 requests into one email", true},
		{"lost-reply", "the provider accepts, but its response is lost", (*demo).playLostResponse,
			"when in doubt, claim_first stops and send_first retries", true},
		{"crash", "notifier is killed while sends are in flight", (*demo).playCrash,
			"claim_first risks a loss, and send_first risks a duplicate", true},
		{"cap", "a frequency cap stops a retry storm", (*demo).playFrequencyCap,
			"the cap also limits retries, so the user gets three at most", true},
		{"collapse", "a collapse id hides a duplicate push", (*demo).playCollapseID,
			"two pushes arrived, and the phone shows one notification", true},
		{"failover", "the email provider goes down, and a backup takes over", (*demo).playFailover,
			"only provably unsent email moves, so at-most-once still holds", true},
		{"key-reuse", "one idempotency key, two different requests", (*demo).playKeyReuse,
			"the second request is rejected and sends nothing", false},
		{"retry-after", "the provider returns 429 with Retry-After", (*demo).playRetryAfter,
			"a 429 proves nothing was sent, so both orders retry safely", false},
		{"stale", "an old version arrives after a newer one", (*demo).playStaleVersion,
			"the old version is suppressed and cannot replace the new one", false},
		{"fallback", "a login code falls back from push to SMS", (*demo).playSMSFallback,
			"the SMS is sent only when the push fails", false},
		{"limit", "a script requests login codes for one victim's number", (*demo).playAddressCap,
			"a cap per address stops what a cap per recipient cannot", false},
		{"fcm", "FCM returns 503 but delivers the message", (*demo).playFCMUnavailable,
			"a 503 is an unknown outcome, so claim_first does not retry", false},
		{"webpush", "a retry replaces the queued Web Push message", (*demo).playWebPushTopic,
			"both copies share a Topic; the push service keeps the newest", false},
		{"sms", "a provider lookup prevents a duplicate SMS", (*demo).playSMSLookup,
			"the lookup found the SMS at Twilio, so it was not resent", false},
	}
}

// SceneNames returns the names of all scenes in order.
func SceneNames() []string {
	var names []string
	for _, s := range Scenes() {
		names = append(names, s.Name)
	}
	return names
}

// playReplays sends one request many times at once, with the same idempotency key.
func (d *demo) playReplays(ctx context.Context) error {
	const key, requests = "order-1001/shipped", 20
	m := orderMessage("u_ann", "1001")
	m.To = emailTo("ann@example.com")
	d.out.printEvent(byClient, "%d × order_shipped at once, all with key %s", requests, key)
	in, accepted, err := d.sendConcurrently(ctx, requests, key, m)
	if err != nil {
		return err
	}
	d.expect(accepted == 1, "%d of %d identical requests were accepted as new, want 1", accepted, requests)
	if _, err := d.awaitFinalStates(ctx, false, in); err != nil {
		return err
	}
	return d.expectRequests(map[*intent]int{in: 1})
}

// sendConcurrently sends n copies of a message at once, and counts those accepted as new.
func (d *demo) sendConcurrently(ctx context.Context, n int, key string, m *client.Message) (in *intent, accepted int, err error) {
	results, errs := make([]client.Accepted, n), make([]error, n)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { results[i], errs[i] = d.post(ctx, key, m) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return nil, 0, err
	}
	for _, r := range results {
		in = d.recordIntent(key, m, r)
		if !r.Replayed {
			accepted++
		}
	}
	return in, accepted, nil
}

// playKeyReuse sends a different request under a used idempotency key.
func (d *demo) playKeyReuse(ctx context.Context) error {
	const key = "payment-77/captured"
	pay := func(amount int) *client.Message {
		return &client.Message{Type: paymentEvent, Recipient: "merchant_7", To: d.webhookTo("/hooks/77"),
			Data: map[string]any{"payment_id": "77", "status": "captured", "amount": amount, "currency": "EUR"}}
	}
	d.out.printEvent(byClient, "payment_event to a webhook, key %s, amount 4200", key)
	in, err := d.send(ctx, key, pay(4200))
	if err != nil {
		return err
	}
	again := time.Now()
	_, err = d.post(ctx, key, pay(9900))
	problem, ok := errors.AsType[*client.Error](err)
	if !ok {
		d.expect(false, "reusing an idempotency key was not rejected")
		return err
	}
	d.out.printEventAt(again, byClient, "the same key, amount 9900: %d %s", problem.Status, problem.Code)
	d.expect(problem.Status == http.StatusUnprocessableEntity && problem.Code == notifier.CodeKeyReused && problem.ID == in.id.String(),
		"reusing an idempotency key returned %d %s, want 422 key_reused", problem.Status, problem.Code)
	if _, err := d.awaitFinalStates(ctx, false, in); err != nil {
		return err
	}
	return d.expectRequests(map[*intent]int{in: 1})
}

// playLostResponse drops the provider's response to a claim_first and to a send_first delivery.
func (d *demo) playLostResponse(ctx context.Context) error {
	drop := simulate.Fault{Channel: "apns", Kind: simulate.FaultDropReply, Times: 1}
	toBob, toCleo := drop, drop
	toBob.Address, toCleo.Address = deviceToken("u_bob"), deviceToken("u_cleo")
	if err := d.SetFaults(ctx, toBob, toCleo); err != nil {
		return err
	}
	want := map[*intent]int{}
	for _, s := range []struct {
		key      string
		m        *client.Message
		about    string
		state    notifier.State
		requests int
	}{
		{"drop-9/u_bob", priceDropMessage("u_bob"), "price_drop, a claim_first type", notifier.StateUnknown, 1},
		{"order-1003/shipped", orderMessage("u_cleo", "1003"), "order_shipped, a send_first type", notifier.StateSent, 2},
	} {
		d.out.printEvent(byClient, "%s", s.about)
		in, err := d.send(ctx, s.key, s.m)
		if err != nil {
			return err
		}
		ended, err := d.awaitFinalStates(ctx, false, in)
		if err != nil {
			return err
		}
		d.expect(stateMatches(ended[0].State, s.state), "after a lost response, %s is %s, want %s", s.m.Type, ended[0].State, s.state)
		want[in] = s.requests
	}
	return d.expectRequests(want)
}

// playRetryAfter has providers return 429, which proves that nothing was sent. Both orders retry, but
// not before Retry-After.
func (d *demo) playRetryAfter(ctx context.Context) error {
	throttle := func(channel, address string) simulate.Fault {
		return simulate.Fault{Channel: channel, Address: address, Kind: simulate.FaultStatus, Times: 1,
			Status: http.StatusTooManyRequests, Reason: "TooManyRequests", RetryAfter: "1"}
	}
	if err := d.SetFaults(ctx, throttle("apns", deviceToken("u_dan")), throttle("webhook", "/hooks/78")); err != nil {
		return err
	}
	event := &client.Message{Type: paymentEvent, Recipient: "merchant_8", To: d.webhookTo("/hooks/78"),
		Data: map[string]any{"payment_id": "78", "status": "refunded", "amount": 1500, "currency": "EUR"}}
	want := map[*intent]int{}
	var sent []*intent
	d.out.printEvent(byClient, "price_drop (claim_first) and payment_event (send_first)")
	for _, s := range []struct {
		key string
		m   *client.Message
	}{{"drop-9/u_dan", priceDropMessage("u_dan")}, {"payment-78/refunded", event}} {
		in, err := d.send(ctx, s.key, s.m)
		if err != nil {
			return err
		}
		want[in], sent = 2, append(sent, in)
	}
	ended, err := d.awaitFinalStates(ctx, false, sent...)
	if err != nil {
		return err
	}
	for _, n := range ended {
		s := n.Deliveries[0]
		waited, err := d.retryDelay(s.ID)
		if err != nil {
			return err
		}
		d.out.printEvent(byProvider, "%s: Retry-After was 1 s; the retry came after %.2f s", describeChannel(s.Channel), waited.Seconds())
		d.expect(waited >= time.Second, "Retry-After was 1 s, but the retry came after %s", waited)
		d.expect(n.State == notifier.StateSent && s.PossibleEffects == 1,
			"after a 429, %s is %s with %d possible effects, want sent with 1", n.Type, n.State, s.PossibleEffects)
	}
	return d.expectRequests(want)
}

// retryDelay returns the time between a delivery's first two provider requests.
func (d *demo) retryDelay(id notifier.DeliveryID) (time.Duration, error) {
	entries, err := d.Log()
	if err != nil {
		return 0, err
	}
	entries = slices.DeleteFunc(entries, func(e simulate.Entry) bool { return e.Delivery != id.String() })
	if len(entries) < 2 {
		return 0, nil
	}
	return entries[1].Time.Sub(entries[0].Time), nil
}

// playFrequencyCap drops every provider response, so send_first retries until the frequency cap stops it.
func (d *demo) playFrequencyCap(ctx context.Context) error {
	always := simulate.Fault{Channel: "apns", Address: deviceToken("u_eve"), Kind: simulate.FaultDropReply}
	if err := d.SetFaults(ctx, always); err != nil {
		return err
	}
	d.out.printEvent(byClient, "order_shipped, which is limited to 3 per order and hour")
	m := orderMessage("u_eve", "1006")
	m.ExpiresAt = time.Now().Add(30 * time.Minute) // otherwise its retry would wait for the cap's next hour
	in, err := d.send(ctx, "order-1006/shipped", m)
	if err != nil {
		return err
	}
	ended, err := d.awaitFinalStates(ctx, false, in)
	if err != nil {
		return err
	}
	s := ended[0].Deliveries[0]
	d.expect(s.State == notifier.StateUnknown && s.Reason == notifier.ReasonUnknownsUsed,
		"a retry storm ended %s, want unknown (unknowns_used)", phrase.WithReason(string(s.State), s.Reason))
	return d.expectRequests(map[*intent]int{in: 3})
}

// playCollapseID retries a push. Both copies have the same collapse ID, so the phone shows one.
func (d *demo) playCollapseID(ctx context.Context) error {
	once := simulate.Fault{Channel: "apns", Address: deviceToken("u_fay"), Kind: simulate.FaultDropReply, Times: 1}
	if err := d.SetFaults(ctx, once); err != nil {
		return err
	}
	d.out.printEvent(byClient, "order_shipped, with collapse id order-1007")
	in, err := d.send(ctx, "order-1007/shipped", orderMessage("u_fay", "1007"))
	if err != nil {
		return err
	}
	if _, err := d.awaitFinalStates(ctx, false, in); err != nil {
		return err
	}
	if err := d.expectOneMessage("apns", deviceToken("u_fay"), 2); err != nil {
		return err
	}
	return d.expectRequests(map[*intent]int{in: 2})
}

// expectRequests checks how many provider requests each notification caused.
func (d *demo) expectRequests(want map[*intent]int) error {
	entries, err := d.Log()
	if err != nil {
		return err
	}
	for in, n := range want {
		got := 0
		for i := range entries {
			id, err := notifier.ParseDeliveryID(entries[i].Delivery)
			if err == nil && id.Notification == in.id {
				got++
			}
		}
		d.expect(got == n, "the providers received %d requests for %s %q, want %d", got, in.typ, in.key, n)
	}
	return nil
}

// deviceToken derives a device token from a recipient ID.
func deviceToken(recipient string) string {
	sum := sha256.Sum256([]byte(recipient))
	return hex.EncodeToString(sum[:])
}

func pushTo(recipient string) client.To {
	return client.To{APNs: []client.Device{{Token: deviceToken(recipient)}}}
}

func (d *demo) webhookTo(path string) client.To {
	return client.To{Webhook: []client.Webhook{{URL: d.Simulator.URL + path}}}
}

func orderMessage(recipient, id string) *client.Message {
	return &client.Message{Type: orderShipped, Recipient: recipient, To: pushTo(recipient),
		Data: map[string]any{"order_id": id, "carrier": "DHL"}}
}

func priceDropMessage(recipient string) *client.Message {
	return &client.Message{Type: priceDrop, Recipient: recipient, To: pushTo(recipient),
		Data: map[string]any{"article_id": "9", "article": "Tent", "price": "149.00", "dropped_by": "50.00"}}
}

func digestMessage(address string) *client.Message {
	return &client.Message{Type: weeklyDigest, Recipient: address, To: emailTo(address),
		Data: map[string]any{"week": "49", "articles": []any{map[string]any{"title": "Ten ways to send once", "url": "https://example.com/49"}}}}
}
