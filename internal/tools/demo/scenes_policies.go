package demo

import (
	"context"
	"fmt"
	"net/http"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/client"
)

// playSMSFallback sends two login codes. Only the one whose push fails is sent by SMS.
func (d *demo) playSMSFallback(ctx context.Context) error {
	if err := d.SetFaults(ctx, simulate.Fault{Channel: "apns", Address: deviceToken("u_kim"), Kind: simulate.FaultStatus,
		Status: http.StatusGone, Reason: "Unregistered"}); err != nil {
		return err
	}
	want := map[*intent]int{}
	for _, s := range []struct {
		recipient, number, about string
		sms                      notifier.State
		requests                 int
	}{
		{"u_jo", "+15555550102", "login_code (route: first; push, then SMS); the push succeeds", notifier.StateSuppressed, 1},
		{"u_kim", "+15555550103", "login_code to a user who uninstalled the app", notifier.StateSent, 2},
	} {
		to := pushTo(s.recipient)
		to.SMS = []client.Phone{{Number: s.number}}
		d.out.printEvent(byClient, "%s", s.about)
		in, err := d.send(ctx, "login/"+s.recipient+"/1", &client.Message{Type: loginCode, Recipient: s.recipient, To: to, Data: map[string]any{"code": "271828"}})
		if err != nil {
			return err
		}
		ended, err := d.awaitFinalStates(ctx, false, in)
		if err != nil {
			return err
		}
		got := ended[0].Deliveries[1].State
		d.expect(stateMatches(got, s.sms), "the SMS to %s is %s, want %s", s.recipient, got, s.sms)
		want[in] = s.requests
	}
	return d.expectRequests(want)
}

// playStaleVersion sends two versions of an order's status in the wrong order.
func (d *demo) playStaleVersion(ctx context.Context) error {
	want := map[*intent]int{}
	for _, s := range []struct {
		version        int64
		carrier, about string
		state          notifier.State
		requests       int
	}{
		{2, "UPS", "order_shipped, entity order-1010, version 2: carrier is now UPS", notifier.StateSent, 1},
		{1, "DHL", "version 1 (carrier DHL) arrives late, with the same collapse id", notifier.StateSuppressed, 0},
	} {
		m := orderMessage("u_lea", "1010")
		m.Entity, m.Version, m.Data["carrier"] = "order-1010", s.version, s.carrier
		d.out.printEvent(byClient, "%s", s.about)
		in, err := d.send(ctx, fmt.Sprintf("order-1010/v%d", s.version), m)
		if err != nil {
			return err
		}
		if err := d.expectFinalState(ctx, in, s.state); err != nil {
			return err
		}
		want[in] = s.requests
	}
	return d.expectRequests(want)
}

// playAddressCap requests a login code from each of many new accounts that have the same phone number.
func (d *demo) playAddressCap(ctx context.Context) error {
	const accounts, limit = 12, 10
	d.out.printEvent(byClient, "%d new accounts request a login_code for one number", accounts)
	want := map[*intent]int{}
	for i := range accounts {
		recipient := fmt.Sprintf("u_new%d", i+1)
		in, err := d.send(ctx, "login/"+recipient+"/1", &client.Message{Type: loginCode, Recipient: recipient,
			To: client.To{SMS: []client.Phone{{Number: "+15555550104"}}}, Data: map[string]any{"code": "161803"}})
		if err != nil {
			return err
		}
		state := notifier.StateSuppressed
		if want[in] = 0; i < limit {
			state, want[in] = notifier.StateSent, 1
		}
		if err := d.expectFinalState(ctx, in, state); err != nil {
			return err
		}
	}
	return d.expectRequests(want)
}
