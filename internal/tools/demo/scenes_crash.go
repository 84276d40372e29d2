package demo

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/client"
)

// volley is a group of requests of one type, sent before the crash.
type volley struct {
	typ   string
	order notifier.Order
	// guarantee names the order's guarantee, so that the scene can be read without the demo's introduction.
	guarantee string
	sent      []*intent
	ended     []*notifier.Notification
}

const (
	volleySize = 8
	// volleyAnswered is how many deliveries of each volley finish before the crash. That leaves two unknown outcomes.
	// A third in a row could make the dashboard report price_drop as failing, however many successes came before.
	volleyAnswered = volleySize - 2
)

// playCrash kills the server with provider calls in flight, and restarts it on the same ledger.
func (d *demo) playCrash(ctx context.Context) error {
	volleys := []*volley{
		{typ: priceDrop, order: notifier.OrderClaimFirst, guarantee: "at most once"},
		{typ: orderShipped, order: notifier.OrderSendFirst, guarantee: "at least once"},
	}
	if err := d.startVolleys(ctx, volleys); err != nil {
		return err
	}
	if err := d.killAndRestart(ctx); err != nil {
		return err
	}
	for _, v := range volleys {
		var err error
		if v.ended, err = d.awaitFinalStates(ctx, true, v.sent...); err != nil {
			return err
		}
	}
	entries, err := d.Log()
	if err != nil {
		return err
	}
	for _, v := range volleys {
		d.reportAndCheckVolley(v, entries)
	}
	return nil
}

// startVolleys sends the volleys. It returns once the providers have received every request and are
// delaying some of the responses.
func (d *demo) startVolleys(ctx context.Context, volleys []*volley) error {
	var held []simulate.Fault
	for _, v := range volleys {
		for i := volleyAnswered; i < volleySize; i++ {
			_, hold := v.message(i)
			held = append(held, hold)
		}
	}
	if err := d.SetFaults(ctx, held...); err != nil {
		return err
	}
	before, err := d.Log()
	if err != nil {
		return err
	}
	d.out.printEvent(byClient, "%s, %s", volleys[0], volleys[1])
	for _, v := range volleys {
		for i := range volleySize {
			m, _ := v.message(i)
			in, err := d.send(ctx, fmt.Sprintf("crash/%s/%d", v.typ, i), m)
			if err != nil {
				return err
			}
			v.sent = append(v.sent, in)
		}
	}
	err = d.Until(ctx, "the providers receive every request", func() (bool, error) {
		d.out.printWaiting("the providers to receive every request")
		now, err := d.Log()
		return len(now)-len(before) >= volleySize*len(volleys), err
	})
	if err != nil {
		return err
	}
	// The deliveries that got a response must be recorded before the crash.
	for _, v := range volleys {
		if _, err := d.awaitFinalStates(ctx, true, v.sent[:volleyAnswered]...); err != nil {
			return err
		}
	}
	d.out.printEvent(byProvider, "accepted all %d pushes, but has not responded to %d of each type", volleySize*len(volleys), volleySize-volleyAnswered)
	return nil
}

func (v *volley) String() string { return fmt.Sprintf("%d × %s (%s)", volleySize, v.typ, v.order) }

// message returns the volley's ith message and the fault that delays the provider's response to it.
func (v *volley) message(i int) (*client.Message, simulate.Fault) {
	who := fmt.Sprintf("u_%s_%d", v.typ, i)
	push := simulate.Fault{Channel: "apns", Address: deviceToken(who), Kind: simulate.FaultDelay, Delay: time.Hour}
	if v.typ == orderShipped {
		return orderMessage(who, fmt.Sprint(2000+i)), push
	}
	return priceDropMessage(who), push
}

// countsFlushTime is long enough for the server to store the dashboard's counts, which it does
// every second. A crash before that would leave them out of the overview.
const countsFlushTime = 1500 * time.Millisecond

func (d *demo) killAndRestart(ctx context.Context) error {
	if err := sleep(ctx, countsFlushTime); err != nil {
		return err
	}
	if err := d.addMetrics(ctx, &d.counted); err != nil {
		return err
	}
	d.Server.Kill()
	url := d.Server.URL
	if err := d.SetFaults(ctx); err != nil {
		return err
	}
	if err := d.startServer(ctx); err != nil {
		return err
	}
	d.out.printEvent(byNotifier, "killed with SIGKILL and restarted as process %d", d.Server.Pid)
	if d.lab != nil && d.Server.URL != url {
		d.out.printEvent(byNotifier, "the API and the dashboard moved to %s", d.Server.URL)
	}
	return nil
}

// reportAndCheckVolley prints and checks a volley's outcomes.
func (d *demo) reportAndCheckVolley(v *volley, entries []simulate.Entry) {
	requests := map[string]int{}
	for i := range entries {
		requests[entries[i].Delivery]++
	}
	ends := map[string]int{}
	var retried, arrived, twice int
	for _, n := range v.ended {
		s := &n.Deliveries[0]
		ends[string(s.State)]++
		if retriedAfterUnknown(s) {
			retried++
		}
		got := requests[s.ID.String()]
		if got > 0 {
			arrived++
		}
		if got > 1 {
			twice++
		}
	}
	var states []string
	for _, end := range slices.Sorted(maps.Keys(ends)) {
		states = append(states, fmt.Sprintf("%d %s", ends[end], end))
	}
	d.out.printEvent(byNotifier, "%s (%s): %s, %d retried", v.order, v.guarantee, strings.Join(states, ", "), retried)
	d.out.printEvent(byProvider, "received %d of %d, %d of them twice", arrived, len(v.ended), twice)
	d.checkVolley(v, requests)
}

// retriedAfterUnknown reports whether the ledger has another attempt after one with an unknown outcome.
func retriedAfterUnknown(s *notifier.DeliveryState) bool {
	i := slices.IndexFunc(s.Attempts, func(a notifier.AttemptView) bool { return a.Outcome == notifier.OutcomeUnknown.String() })
	return i >= 0 && i < len(s.Attempts)-1
}

// checkVolley checks the deliveries that were in flight during the crash. claim_first ends them as
// unknown after one request, and send_first sends them again.
func (d *demo) checkVolley(v *volley, requests map[string]int) {
	for i, n := range v.ended {
		state, count := notifier.StateSent, 1
		if i >= volleyAnswered {
			switch v.order {
			case notifier.OrderClaimFirst:
				state = notifier.StateUnknown
			case notifier.OrderSendFirst:
				count = 2
			}
		}
		s := &n.Deliveries[0]
		d.expect(stateMatches(s.State, state) && requests[s.ID.String()] == count, "%s %s is %s after %d requests, want %s after %d",
			v.typ, s.ID, s.State, requests[s.ID.String()], state, count)
	}
}
