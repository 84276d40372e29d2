package demo

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/text/phrase"
	"github.com/notifier/notifier/internal/tools/apiclient"
	"github.com/notifier/notifier/internal/tools/stage"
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

// Scene is one thing that goes wrong, and what comes of it.
type Scene struct {
	Name, Title string
	play        func(*demo, context.Context) error
	// Moral is printed when the scene came out as it is told.
	Moral string
}

// Scenes is the story, in the order in which it is told.
func Scenes() []Scene {
	return []Scene{
		{"repeats", "a client sends the same request many times", (*demo).repeats,
			"25 requests, 2 notifications, one message per address"},
		{"key-reuse", "one idempotency key, two different requests", (*demo).keyReuse,
			"the second request is rejected and sends nothing"},
		{"lost-reply", "the provider accepts, but its response is lost", (*demo).lostReply,
			"the outcome is unknown: claim_first stops, send_first retries"},
		{"retry-after", "the provider returns 429 with Retry-After", (*demo).retryAfter,
			"a 429 proves nothing was sent, so both orders retry safely"},
		{"crash", "the server is killed while sends are in flight", (*demo).crash,
			"claim_first sent no duplicates; send_first lost no messages"},
		{"cap", "a frequency cap stops a retry storm", (*demo).capped,
			"the cap allows three pushes, then suppresses the delivery"},
		{"collapse", "a collapse id hides a duplicate push", (*demo).collapse,
			"two pushes arrived, and the phone shows one notification"},
		{"stale", "an old version arrives after a newer one", (*demo).stale,
			"the old version is suppressed and cannot replace the new one"},
		{"fallback", "a login code falls back from push to SMS", (*demo).fallback,
			"the SMS is sent only when the push fails"},
		{"fcm", "FCM returns 503 but delivers the message", (*demo).unavailable,
			"a 503 is an unknown outcome, so claim_first does not retry"},
		{"webpush", "a retry replaces the queued Web Push message", (*demo).replaced,
			"both copies share a Topic; the push service keeps the newest"},
		{"sms", "a provider lookup prevents a duplicate SMS", (*demo).lookup,
			"the lookup found the SMS at Twilio, so it was not resent"},
	}
}

// SceneNames are the names of the scenes, in the same order.
func SceneNames() []string {
	var names []string
	for _, s := range Scenes() {
		names = append(names, s.Name)
	}
	return names
}

// repeats: the key makes many copies one notification, one after the other and
// all at once.
func (d *demo) repeats(ctx context.Context) error {
	m := order("u_ann", "1001")
	m.To["email"] = []any{map[string]any{"address": "ann@example.com"}}
	const key = "order-1001/shipped"
	var answers []string
	var first *intent
	began := time.Now()
	for range 5 {
		r, err := d.post(ctx, key, m)
		if err != nil {
			return err
		}
		if first, err = d.note(key, m, r); err != nil {
			return err
		}
		answers = append(answers, fmt.Sprint(r.Status))
	}
	d.out.sayAt(began, byClient, "order_shipped by push and email, key %s", key)
	d.out.sayAt(began, byClient, "the same request five times: %s", strings.Join(answers, " "))
	if _, err := d.follow(ctx, false, first); err != nil {
		return err
	}
	const login = "login/u_ann/1"
	began = time.Now()
	in, accepted, err := d.atOnce(ctx, 20, login, &apiclient.Request{Type: loginCode, Recipient: "u_ann", To: phone("u_ann"), Data: map[string]any{"code": "314159"}})
	if err != nil {
		return err
	}
	d.out.sayAt(began, byClient, "login_code, key %s, 20 in parallel: %d × 202, %d × 200", login, accepted, 20-accepted)
	if _, err := d.follow(ctx, false, in); err != nil {
		return err
	}
	d.expect(first.repeats == 4 && in.repeats == 19 && accepted == 1,
		"of 5 and 20 identical requests, %d and %d were replays, want 4 and 19", first.repeats, in.repeats)
	return d.expectRequests(map[*intent]int{first: 2, in: 1})
}

// atOnce sends a request n times in parallel and counts the answers that
// accepted it as new.
func (d *demo) atOnce(ctx context.Context, n int, key string, m *apiclient.Request) (in *intent, accepted int, err error) {
	type answered struct {
		r   *apiclient.Answer
		err error
	}
	answers := make(chan answered, n)
	for range n {
		go func() {
			r, err := d.post(ctx, key, m)
			answers <- answered{r, err}
		}()
	}
	for range n {
		a := <-answers
		if a.err == nil && err == nil {
			in, a.err = d.note(key, m, a.r)
			if a.r.Status == http.StatusAccepted {
				accepted++
			}
		}
		err = errors.Join(err, a.err)
	}
	return in, accepted, err
}

// keyReuse: a key stands for one request; another one under it is refused.
func (d *demo) keyReuse(ctx context.Context) error {
	const key = "payment-77/captured"
	pay := func(amount int) *apiclient.Request {
		return &apiclient.Request{Type: paymentEvent, Recipient: "merchant_7", To: d.hook("/hooks/77"),
			Data: map[string]any{"payment_id": "77", "status": "captured", "amount": amount, "currency": "EUR"}}
	}
	d.out.say(byClient, "payment_event to a webhook, key %s, amount 4200", key)
	in, err := d.send(ctx, key, pay(4200))
	if err != nil {
		return err
	}
	again := time.Now()
	r, err := d.post(ctx, key, pay(9900))
	if err != nil {
		return err
	}
	var problem struct {
		Code    string   `json:"code"`
		Differs []string `json:"differs"`
		ID      string   `json:"id"`
	}
	if err := json.Unmarshal(r.Body, &problem); err != nil {
		return fmt.Errorf("%w to a reused idempotency key: %d %s", stage.ErrAnswer, r.Status, r.Body)
	}
	d.out.sayAt(again, byClient, "the same key, amount 9900: %d %s, differs: %s", r.Status, problem.Code, strings.Join(problem.Differs, ", "))
	d.expect(r.Status == http.StatusUnprocessableEntity && problem.Code == string(notifier.CodeKeyReused) && problem.ID == in.id.String(),
		"reusing an idempotency key returned %d %s, want 422 key_reused", r.Status, problem.Code)
	if _, err := d.follow(ctx, false, in); err != nil {
		return err
	}
	return d.expectRequests(map[*intent]int{in: 1})
}

// lostReply: nobody can know whether it arrived. Each order decides otherwise.
func (d *demo) lostReply(ctx context.Context) error {
	drop := simulate.Fault{Channel: "apns", Kind: simulate.FaultDropReply, Times: 1}
	toBob, toCleo := drop, drop
	toBob.Address, toCleo.Address = deviceOf("u_bob"), deviceOf("u_cleo")
	mail := simulate.Fault{Channel: "email", Address: "bob@example.com", Kind: simulate.FaultCloseAfterDot, Times: 1}
	if err := d.SetFaults(ctx, toBob, toCleo, mail); err != nil {
		return err
	}
	want := map[*intent]int{}
	for _, s := range []struct {
		key      string
		m        *apiclient.Request
		about    string
		state    notifier.State
		requests int
	}{
		{"drop-9/u_bob", drops("u_bob"), "price_drop (claim_first, push); the response is lost", notifier.StateUnknown, 1},
		{"digest-49/u_bob", digest("bob@example.com"), "weekly_digest (claim_first, email); the response is lost", notifier.StateUnknown, 1},
		{"order-1003/shipped", order("u_cleo", "1003"), "order_shipped (send_first, push); the first response is lost", notifier.StateSent, 2},
	} {
		d.out.say(byClient, "%s", s.about)
		in, err := d.send(ctx, s.key, s.m)
		if err != nil {
			return err
		}
		ended, err := d.follow(ctx, false, in)
		if err != nil {
			return err
		}
		d.expect(cameTo(ended[0].State, s.state), "after a lost response, %s is %s, want %s", s.m.Type, ended[0].State, s.state)
		want[in] = s.requests
	}
	return d.expectRequests(want)
}

// retryAfter: a refusal that promises that nothing was processed costs neither
// order anything, and the provider's time is kept.
func (d *demo) retryAfter(ctx context.Context) error {
	throttle := func(channel, address string) simulate.Fault {
		return simulate.Fault{Channel: channel, Address: address, Kind: simulate.FaultStatus, Times: 1,
			Status: http.StatusTooManyRequests, Reason: "TooManyRequests", RetryAfter: "1"}
	}
	if err := d.SetFaults(ctx, throttle("apns", deviceOf("u_dan")), throttle("webhook", "/hooks/78")); err != nil {
		return err
	}
	event := &apiclient.Request{Type: paymentEvent, Recipient: "merchant_8", To: d.hook("/hooks/78"),
		Data: map[string]any{"payment_id": "78", "status": "refunded", "amount": 1500, "currency": "EUR"}}
	want := map[*intent]int{}
	var sent []*intent
	d.out.say(byClient, "price_drop (claim_first) and payment_event (send_first)")
	for _, s := range []struct {
		key string
		m   *apiclient.Request
	}{{"drop-9/u_dan", drops("u_dan")}, {"payment-78/refunded", event}} {
		in, err := d.send(ctx, s.key, s.m)
		if err != nil {
			return err
		}
		want[in], sent = 2, append(sent, in)
	}
	ended, err := d.follow(ctx, false, sent...)
	if err != nil {
		return err
	}
	for _, n := range ended {
		s := n.Deliveries[0]
		waited, err := d.waited(s.ID)
		if err != nil {
			return err
		}
		d.out.say(byProvider, "%-8sRetry-After was 1 s; the retry came after %.2f s", s.Channel, waited.Seconds())
		d.expect(waited >= time.Second, "Retry-After was 1 s, but the retry came after %s", waited)
		d.expect(n.State == notifier.StateSent && s.PossibleEffects == 1,
			"after a 429, %s is %s with %d possible effects, want sent with 1", n.Type, n.State, s.PossibleEffects)
	}
	return d.expectRequests(want)
}

// waited is the time between a delivery's first two requests.
func (d *demo) waited(id notifier.DeliveryID) (time.Duration, error) {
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

// capped: whatever goes wrong, the person is not rung more often than the policy allows.
func (d *demo) capped(ctx context.Context) error {
	always := simulate.Fault{Channel: "apns", Address: deviceOf("u_eve"), Kind: simulate.FaultDropReply}
	if err := d.SetFaults(ctx, always); err != nil {
		return err
	}
	d.out.say(byClient, "order_shipped, capped at 3 per hour; every response is lost")
	in, err := d.send(ctx, "order-1006/shipped", order("u_eve", "1006"))
	if err != nil {
		return err
	}
	ended, err := d.follow(ctx, false, in)
	if err != nil {
		return err
	}
	s := ended[0].Deliveries[0]
	d.expect(s.State == notifier.StateSuppressed && s.Reason == notifier.ReasonCapped,
		"a retry storm ended %s, want suppressed (capped)", phrase.WithReason(string(s.State), s.Reason))
	return d.expectRequests(map[*intent]int{in: 3})
}

// collapse: a repeat carries the same collapse id, so the phone shows one.
func (d *demo) collapse(ctx context.Context) error {
	once := simulate.Fault{Channel: "apns", Address: deviceOf("u_fay"), Kind: simulate.FaultDropReply, Times: 1}
	if err := d.SetFaults(ctx, once); err != nil {
		return err
	}
	d.out.say(byClient, "order_shipped, collapse: order-1007; the first response is lost")
	in, err := d.send(ctx, "order-1007/shipped", order("u_fay", "1007"))
	if err != nil {
		return err
	}
	if _, err := d.follow(ctx, false, in); err != nil {
		return err
	}
	if err := d.shown("apns", deviceOf("u_fay"), 2); err != nil {
		return err
	}
	return d.expectRequests(map[*intent]int{in: 2})
}

// expectRequests holds how many requests the providers had of each intent
// against what the scene says.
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

// deviceOf is the device token of somebody's phone.
func deviceOf(recipient string) string {
	sum := sha256.Sum256([]byte(recipient))
	return hex.EncodeToString(sum[:])
}

func phone(recipient string) map[string][]any {
	return map[string][]any{"apns": {map[string]any{"token": deviceOf(recipient)}}}
}

func (d *demo) hook(path string) map[string][]any {
	return map[string][]any{"webhook": {map[string]any{"url": d.Simulator.URL + path}}}
}

func order(recipient, id string) *apiclient.Request {
	return &apiclient.Request{Type: orderShipped, Recipient: recipient, To: phone(recipient),
		Data: map[string]any{"order_id": id, "carrier": "DHL"}}
}

func drops(recipient string) *apiclient.Request {
	return &apiclient.Request{Type: priceDrop, Recipient: recipient, To: phone(recipient),
		Data: map[string]any{"article_id": "9", "article": "Tent", "price": "149.00", "dropped_by": "50.00"}}
}

func digest(address string) *apiclient.Request {
	return &apiclient.Request{Type: weeklyDigest, Recipient: address, To: map[string][]any{"email": {map[string]any{"address": address}}},
		Data: map[string]any{"week": "49", "articles": []any{map[string]any{"title": "Ten ways to send once", "url": "https://example.com/49"}}}}
}
