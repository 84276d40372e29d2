package delivery_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// receiptChannel adds callbacks to a channel.
type receiptChannel struct {
	receiptProvider
	channel channels.Channel
}

func (c receiptChannel) Send(ctx context.Context, call *channels.Call) channels.Result {
	return c.channel.Send(ctx, call)
}

func TestRoute_AwaitReceipt(t *testing.T) {
	t.Parallel()
	const (
		policy  = "order: send_first\nexpires_after: 1h\nroute: first\nchannels: [{channel: email, account: main, give_up_after: 30s, await_receipt: true}, apns]\n"
		waiting = "sent, pending next_channel"
	)
	run := func(name, extra string, test func(*scenario)) {
		runScenario(t, name, policy+extra, test, func(_ *testing.T, c *delivery.Config) {
			accounts := c.Accounts[notifier.ChannelEmail]
			accounts["main"] = delivery.Account{Channel: receiptChannel{channel: accounts["main"].Channel}}
		})
	}
	report := func(s *scenario, id notifier.ID, state notifier.State, reason notifier.Reason) {
		s.postReceipt("email.main", newReceipt(notifier.DeliveryID{Notification: id}, state, reason))
	}
	run("slow provider, then only a sent receipt", "", func(s *scenario) {
		s.scriptResponses(respondOK.after(10 * time.Second))
		id := s.send(noteRequest("k"))
		time.Sleep(35 * time.Second)
		report(s, id, notifier.StateSent, "")
		s.wantStates(id, waiting)
		s.wantEnd(id, "sent, sent")
		s.wantCalls("k:main k:shop", 40*time.Second)
	})
	run("delivered receipt", "", func(s *scenario) {
		accepted := s.accept(noteRequest("k"))
		if d := accepted.Fresh.Deliveries; !d[0].AwaitReceipt || d[1].AwaitReceipt {
			s.t.Errorf("got %+v, want await_receipt on the first hop only", d)
		}
		s.wantStates(accepted.ID, waiting)
		report(s, accepted.ID, notifier.StateDelivered, "")
		s.wantStates(accepted.ID, "delivered, suppressed gave_up")
	})
	run("delivered receipt repeated after a crash", "", func(s *scenario) {
		id := s.send(noteRequest("k"))
		stored := newReceipt(notifier.DeliveryID{Notification: id}, notifier.StateDelivered, "")
		if _, err := s.ledger.AddEvidence(s.t.Context(), ledger.Owner(stored.ProviderID), ledger.ReceiptEvidence(&stored)); err != nil {
			s.t.Fatal(err)
		}
		s.wantStates(id, "delivered, pending next_channel")
		report(s, id, notifier.StateDelivered, "")
		s.wantStates(id, "delivered, suppressed gave_up")
	})
	run("failure receipt", "", func(s *scenario) {
		id := s.send(noteRequest("k"))
		time.Sleep(5 * time.Second)
		report(s, id, notifier.StateRejected, notifier.ReasonRefused)
		s.wantEnd(id, "rejected refused, sent")
		s.wantCalls("k:main k:shop", 5*time.Second)
	})
	run("cancellation", "", func(s *scenario) {
		id := s.send(noteRequest("k"))
		if _, err := s.engine.Cancel(s.t.Context(), "default", id, notifier.Cancellation{Reason: notifier.ReasonCaller}); err != nil {
			s.t.Fatal(err)
		}
		time.Sleep(time.Minute)
		s.wantStates(id, "sent, cancelled caller")
	})
	run("newer version", "", func(s *scenario) {
		var ids []notifier.ID
		for _, version := range []int64{1, 2} {
			req := noteRequest(fmt.Sprint("v", version))
			req.Entity = "order"
			req.Version = version
			ids = append(ids, s.send(req))
		}
		s.wantEnd(ids[0], "sent, suppressed stale")
		s.wantEnd(ids[1], "sent, sent")
	})
	for limit, want := range map[int]string{1: "sent, suppressed capped", 2: "sent, sent"} {
		run(fmt.Sprint("cap of ", limit, " on both channels"), fmt.Sprintf("caps: [{name: both, on: [email, apns], limit: %d, window: 1h}]", limit), func(s *scenario) {
			s.wantEnd(s.send(noteRequest("k")), want)
		})
	}
}
