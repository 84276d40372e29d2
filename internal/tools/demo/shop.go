package demo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/tools/apiclient"
	"github.com/notifier/notifier/internal/tools/stage"
)

// shop is the simulated application behind the demo's background traffic. Its idempotency
// keys, recipients and addresses differ from those in the scenes and the manual, so its faults,
// frequency caps and suppressions do not affect the user's own requests.
type shop struct{ serverURL, simulatorURL string }

// Targets of the shop's provider faults.
const (
	lostReplyEmail  = "lena@customers.example"
	bouncingEmail   = "former.employee@customers.example"
	flakyHook       = "/hooks/shop/flaky"
	uninstalledUser = "cus_uninstalled"
)

// faults returns the provider faults that the incidents need. The demo sets them only once,
// so it never overwrites faults that the user sets.
func (shop) faults() []simulate.Fault {
	return []simulate.Fault{
		{Channel: "email", Address: lostReplyEmail, Kind: simulate.FaultCloseAfterDot},
		{Channel: "email", Address: bouncingEmail, Kind: simulate.FaultDeadToken},
		{Channel: "webhook", Address: flakyHook, Kind: simulate.FaultDropReply, Probability: 0.5},
		{Channel: "apns", Address: deviceOf(uninstalledUser), Kind: simulate.FaultDeadToken},
	}
}

func (s shop) routine() []trafficStep {
	return []trafficStep{s.shipOrder, s.sendLoginCode, s.dropPrice, s.capturePayment, s.scheduleAppointment, s.sendReceipt}
}

func (s shop) incidents() []trafficStep {
	return []trafficStep{s.replayRequest, s.loseEmailReply, s.exceedCap, s.bounceEmail, s.reuseKey, s.fallBackToSMS, s.callFlakyHook, s.fanOutDigest}
}

func (s shop) shipOrder(ctx context.Context, n int) error {
	m := order(customer(n), orderID(n))
	m.To["email"] = emailTo(customerEmail(n))["email"]
	return s.send(ctx, n, m, http.StatusAccepted)
}

func (s shop) sendLoginCode(ctx context.Context, n int) error {
	return s.send(ctx, n, login(n, customer(n)), http.StatusAccepted)
}

func (s shop) dropPrice(ctx context.Context, n int) error {
	return s.send(ctx, n, on("fcm", drops(customer(n))), http.StatusAccepted)
}

func (s shop) capturePayment(ctx context.Context, n int) error {
	return s.send(ctx, n, s.payment(n, "/hooks/shop/payments"), http.StatusAccepted)
}

// scheduleAppointment delays its SMS, so that some deliveries are always pending.
func (s shop) scheduleAppointment(ctx context.Context, n int) error {
	return s.send(ctx, n, &apiclient.Request{Type: appointment, Recipient: customer(n), To: map[string][]any{"sms": customerSMS(n)},
		SendAt: time.Now().Add(time.Minute).Format(time.RFC3339),
		Data:   map[string]any{"at": "Tue 12 May, 14:30", "with": "the repair team"}}, http.StatusAccepted)
}

func (s shop) sendReceipt(ctx context.Context, n int) error {
	return s.send(ctx, n, receiptFor(n, customerEmail(n)), http.StatusAccepted)
}

func (s shop) replayRequest(ctx context.Context, n int) error {
	m := order(customer(n), orderID(n))
	return errors.Join(s.send(ctx, n, m, http.StatusAccepted), s.send(ctx, n, m, http.StatusOK), s.send(ctx, n, m, http.StatusOK))
}

func (s shop) reuseKey(ctx context.Context, n int) error {
	m := order(customer(n), orderID(n))
	if err := s.send(ctx, n, m, http.StatusAccepted); err != nil {
		return err
	}
	m.Data["carrier"] = "UPS"
	return s.send(ctx, n, m, http.StatusUnprocessableEntity)
}

// exceedCap announces one order under four keys. The frequency cap allows three.
func (s shop) exceedCap(ctx context.Context, n int) (err error) {
	for i := range 4 {
		key := fmt.Sprintf("%s-%d", shopKey(orderShipped, n), i+1)
		err = errors.Join(err, s.post(ctx, "/v1/notifications", key, order(customer(n), orderID(n)), http.StatusAccepted))
	}
	return err
}

// loseEmailReply leaves a claim_first delivery with an unknown outcome.
func (s shop) loseEmailReply(ctx context.Context, n int) error {
	m := digest(lostReplyEmail)
	m.Recipient = customer(n)
	return s.send(ctx, n, m, http.StatusAccepted)
}

// callFlakyHook may lose the response to a send_first delivery, which causes a duplicate.
func (s shop) callFlakyHook(ctx context.Context, n int) error {
	return s.send(ctx, n, s.payment(n, flakyHook), http.StatusAccepted)
}

// bounceEmail sends to an unknown mailbox. The bounce suppresses later emails to it.
func (s shop) bounceEmail(ctx context.Context, n int) error {
	return s.send(ctx, n, receiptFor(n, bouncingEmail), http.StatusAccepted)
}

func (s shop) fallBackToSMS(ctx context.Context, n int) error {
	return s.send(ctx, n, login(n, uninstalledUser), http.StatusAccepted)
}

func (s shop) fanOutDigest(ctx context.Context, n int) error {
	var recipients []map[string]any
	for i := range 12 {
		recipients = append(recipients, map[string]any{"recipient": customer(n + i), "to": emailTo(customerEmail(n + i))})
	}
	body := map[string]any{"type": weeklyDigest, "data": digest("").Data, "recipients": recipients}
	return s.post(ctx, "/v1/fanouts", shopKey(weeklyDigest, n), body, http.StatusOK)
}

func (s shop) send(ctx context.Context, n int, m *apiclient.Request, wantStatus int) error {
	return s.post(ctx, "/v1/notifications", shopKey(m.Type, n), m, wantStatus)
}

func (s shop) post(ctx context.Context, path, key string, body any, wantStatus int) error {
	r, err := stage.Call(ctx, http.MethodPost, s.serverURL+path, map[string]string{"Idempotency-Key": key}, body)
	if err == nil && r.Status != wantStatus {
		err = fmt.Errorf("%w to %q: %d %s", stage.ErrAnswer, key, r.Status, bytes.TrimSpace(r.Body))
	}
	return err
}

func (s shop) payment(n int, hookPath string) *apiclient.Request {
	return &apiclient.Request{Type: paymentEvent, Recipient: "shop_accounting",
		To:   map[string][]any{"webhook": {map[string]any{"url": s.simulatorURL + hookPath}}},
		Data: map[string]any{"payment_id": orderID(n), "status": "captured", "amount": 14900, "currency": "EUR"}}
}

func login(n int, recipient string) *apiclient.Request {
	to := phone(recipient)
	to["sms"] = customerSMS(n)
	return &apiclient.Request{Type: loginCode, Recipient: recipient, To: to, Data: map[string]any{"code": "161803"}}
}

func shopKey(typ string, n int) string { return fmt.Sprintf("shop/%s/%d", typ, n) }

func orderID(n int) string { return strconv.Itoa(50000 + n) }

func customer(n int) string { return fmt.Sprintf("cus_%04d", n) }

func customerEmail(n int) string {
	names := [...]string{"amara", "bruno", "chen", "dalia", "emil", "farah", "goran"}
	return fmt.Sprintf("%s%d@customers.example", names[n%len(names)], n)
}

func customerSMS(n int) []any {
	return []any{map[string]any{"number": fmt.Sprintf("+120255501%02d", n%100)}}
}

func emailTo(address string) map[string][]any {
	return map[string][]any{"email": {map[string]any{"address": address}}}
}
