package features

import (
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// receiptBatchWindow is how long an email provider collects events before it posts them.
const receiptBatchWindow = 500 * time.Millisecond

// finalStates maps the providers' final statuses to the state that each must cause.
var finalStates = map[string]notifier.State{
	"delivered":   notifier.StateDelivered,
	"undelivered": notifier.StateRejected,
	"bounce":      notifier.StateRejected,
}

// dayReceipts carries the providers' receipts to the nodes: Twilio's callbacks, and SendGrid's events for the emails.
type dayReceipts struct {
	day      *day
	sendGrid *e2e.SendGridWebhook
	pending  sync.WaitGroup
	// ready is closed once the nodes have started. They send overdue reminders even earlier.
	ready chan struct{}

	mu      sync.Mutex
	rand    *rand.Rand
	stopped bool
	// batches holds the events that each email account has yet to post.
	batches map[string][]e2e.SendGridEvent
	// acknowledged maps a delivery's ID to the final state in a receipt that a node has acknowledged.
	acknowledged map[string]notifier.State
}

func newDayReceipts(d *day) *dayReceipts {
	r := &dayReceipts{
		day:          d,
		sendGrid:     e2e.NewSendGridWebhook(d.t),
		ready:        make(chan struct{}),
		rand:         d.newRand(),
		batches:      map[string][]e2e.SendGridEvent{},
		acknowledged: map[string]notifier.State{},
	}
	d.t.Cleanup(r.stop)
	return r
}

// stop drops all further receipts, and waits until the earlier ones are acknowledged.
func (r *dayReceipts) stop() {
	r.mu.Lock()
	r.stopped = true
	r.mu.Unlock()
	r.pending.Wait()
}

// schedule calls deliver in the background. In a lived-in installation, it sometimes does so late, twice or never.
func (r *dayReceipts) schedule(deliver func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped {
		return
	}
	late := time.Duration(r.rand.Int64N(int64(10 * time.Second)))
	delays := []time.Duration{0}
	switch draw := r.rand.IntN(100); {
	case !r.day.livedIn:
	case draw < 5:
		delays = nil
	case draw < 15:
		delays = []time.Duration{late}
	case draw < 25:
		delays = []time.Duration{0, late}
	}
	for _, delay := range delays {
		r.pending.Go(func() {
			select {
			case <-r.ready:
				time.Sleep(delay)
				deliver()
			case <-r.day.t.Context().Done():
			}
		})
	}
}

// ServeHTTP receives the simulator's SMS callbacks at the public URL.
func (r *dayReceipts) ServeHTTP(_ http.ResponseWriter, callback *http.Request) {
	body, err := io.ReadAll(callback.Body)
	if err != nil {
		return // the simulator has stopped
	}
	form, _ := url.ParseQuery(string(body)) // the node rejects a malformed one
	r.schedule(func() {
		r.day.post(callback.URL.RequestURI(), callback.Header, body)
		r.recordAcknowledged(callback.URL.Query().Get("delivery"), form.Get("MessageStatus"))
	})
}

// reportEmail schedules the events of an email that an account's provider has accepted.
func (r *dayReceipts) reportEmail(account string, id notifier.DeliveryID, email *simulate.Entry) {
	final := "delivered"
	if strings.HasPrefix(email.Address, bouncingPrefix) {
		final = "bounce"
	}
	for _, name := range []string{"processed", final} {
		event := e2e.SendGridEvent{Event: name, Delivery: id, MessageID: id.Notification.String(), Timestamp: email.Time.Unix()}
		r.schedule(func() { r.addToBatch(account, event) })
	}
}

func (r *dayReceipts) addToBatch(account string, event e2e.SendGridEvent) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.batches[account]) == 0 {
		r.pending.Go(func() {
			time.Sleep(receiptBatchWindow)
			r.postBatch(account)
		})
	}
	r.batches[account] = append(r.batches[account], event)
}

func (r *dayReceipts) postBatch(account string) {
	r.mu.Lock()
	events := r.batches[account]
	delete(r.batches, account)
	r.mu.Unlock()

	header, body, err := r.sendGrid.Sign(events)
	r.day.RequireNoError(err)
	r.day.post("/v1/receipts/email."+account, header, body)
	for _, e := range events {
		r.recordAcknowledged(e.Delivery.String(), e.Event)
	}
}

func (r *dayReceipts) recordAcknowledged(delivery, status string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if state, ok := finalStates[status]; ok {
		r.acknowledged[delivery] = state
	}
}
