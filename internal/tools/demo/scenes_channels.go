package demo

import (
	"context"
	"net/http"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/client"
)

// playFCMUnavailable has FCM deliver a message and still return 503, as it is known to do. Both orders
// treat that response as an unknown outcome.
func (d *demo) playFCMUnavailable(ctx context.Context) error {
	fault := func(who string) simulate.Fault {
		return simulate.Fault{Channel: "fcm", Address: deviceToken(who), Kind: simulate.FaultStatus, Times: 1,
			Status: http.StatusServiceUnavailable, Reason: "UNAVAILABLE", Effect: new(true)}
	}
	if err := d.SetFaults(ctx, fault("u_gil"), fault("u_hana")); err != nil {
		return err
	}
	d.out.printEvent(byClient, "price_drop (claim_first) to an Android phone")
	nudge, err := d.send(ctx, "drop-9/u_gil", moveTokensToFCM(priceDropMessage("u_gil")))
	if err != nil {
		return err
	}
	if err := d.expectFinalState(ctx, nudge, notifier.StateUnknown); err != nil {
		return err
	}
	if err := d.expectOneMessage("fcm", deviceToken("u_gil"), 1); err != nil {
		return err
	}
	d.out.printEvent(byClient, "order_shipped (send_first) to another Android phone; FCM requires a 10 s backoff after a 503")
	parcel, err := d.send(ctx, "order-1008/shipped", moveTokensToFCM(orderMessage("u_hana", "1008")))
	if err != nil {
		return err
	}
	if err := d.expectFinalState(ctx, parcel, notifier.StateSent); err != nil {
		return err
	}
	if err := d.expectOneMessage("fcm", deviceToken("u_hana"), 2); err != nil {
		return err
	}
	return d.expectRequests(map[*intent]int{nudge: 1, parcel: 2})
}

// playWebPushTopic retries a push to a closed browser. The push service keeps only the newest queued
// message of each Topic.
func (d *demo) playWebPushTopic(ctx context.Context) error {
	browser, err := d.SubscribeBrowser(ctx, "ivo")
	if err != nil {
		return err
	}
	if err := d.SetFaults(ctx, simulate.Fault{Channel: "webpush", Address: browser.Endpoint, Kind: simulate.FaultDropReply, Times: 1}); err != nil {
		return err
	}
	m := orderMessage("u_ivo", "1009")
	m.To = client.To{WebPush: []client.Subscription{browser}}
	d.out.printEvent(byClient, "order_shipped to a closed browser; the first response is lost")
	in, err := d.send(ctx, "order-1009/shipped", m)
	if err != nil {
		return err
	}
	if err := d.expectFinalState(ctx, in, notifier.StateSent); err != nil {
		return err
	}
	if err := d.expectOneMessage("webpush", browser.Endpoint, 2); err != nil {
		return err
	}
	return d.expectRequests(map[*intent]int{in: 2})
}

// playSMSLookup loses Twilio's response and shows that a lookup prevents the duplicate.
//
// A lookup that finds nothing is described but not run. Twilio lists new messages late, so
// the server waits a full minute for a second lookup before it resends.
func (d *demo) playSMSLookup(ctx context.Context) error {
	const number = "+15555550101"
	if err := d.SetFaults(ctx, simulate.Fault{Channel: "sms", Address: number, Kind: simulate.FaultDropReply, Times: 1}); err != nil {
		return err
	}
	d.out.printEvent(byClient, "appointment (send_first, unknown: lookup); the response is lost")
	in, err := d.send(ctx, "visit-31/confirmed", &client.Message{Type: appointment, Recipient: number,
		To: client.To{SMS: []client.Phone{{Number: number}}}, Data: map[string]any{"at": "Tue 12 May, 14:30", "with": "Dr Lee"}})
	if err != nil {
		return err
	}
	if err := d.expectFinalState(ctx, in, notifier.StateSent); err != nil {
		return err
	}
	if err := d.expectOneMessage("sms", number, 1); err != nil {
		return err
	}
	d.out.printIndented(eventMargin, "If the lookup finds nothing, the server checks again a minute later before it resends, because Twilio lists messages late.")
	return d.expectRequests(map[*intent]int{in: 1})
}

func moveTokensToFCM(m *client.Message) *client.Message {
	m.To = client.To{FCM: m.To.APNs}
	return m
}

// expectFinalState waits for a notification with one delivery to finish, and checks its state.
func (d *demo) expectFinalState(ctx context.Context, in *intent, want notifier.State) error {
	ended, err := d.awaitFinalStates(ctx, false, in)
	if err != nil {
		return err
	}
	s := ended[0].Deliveries[0]
	d.expect(stateMatches(s.State, want), "%s on %s is %s, want %s", in.typ, s.Channel, s.State, want)
	return nil
}

// stateMatches reports whether got is the expected state. A receipt may already have turned sent
// into delivered.
func stateMatches(got, want notifier.State) bool {
	return got == want || want == notifier.StateSent && got == notifier.StateDelivered
}

// expectOneMessage prints the messages on a device. It checks that there is exactly one, although
// the provider accepted the given number of copies.
func (d *demo) expectOneMessage(channel, address string, effects int) error {
	entries, err := d.Log()
	if err != nil {
		return err
	}
	messages, arrived := 0, 0
	for _, m := range simulate.Collapse(entries) {
		if m.Channel != channel || m.Address != address {
			continue
		}
		messages, arrived = messages+1, arrived+m.Alerts
		switch {
		case channel == "webpush":
			d.out.printEvent(byDevice, "the browser opens and shows %q once", m.Title)
		case m.Alerts > 1:
			d.out.printEvent(byDevice, "shows %q once, after %d alerts", m.Title, m.Alerts)
		default:
			d.out.printEvent(byDevice, "shows %q", m.Title)
		}
	}
	d.expect(messages == 1 && arrived == effects, "%s shows %d messages after the provider accepted %d, want 1 after %d", channel, messages, arrived, effects)
	return nil
}
