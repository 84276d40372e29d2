package recipients

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// receiptChannel adds callbacks to a channel.
type receiptChannel struct {
	deliverytest.ReceiptProvider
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
	run := func(name, extra string, test func(*deliverytest.Scenario)) {
		deliverytest.RunScenario(t, name, policy+extra, test, func(_ *testing.T, c *delivery.Config) {
			accounts := c.Accounts[notifier.ChannelEmail]
			accounts["main"] = delivery.Account{Channel: receiptChannel{channel: accounts["main"].Channel}}
		})
	}
	report := func(s *deliverytest.Scenario, id notifier.ID, state notifier.State, reason notifier.Reason) {
		s.PostReceipt("email.main", deliverytest.NewReceipt(notifier.DeliveryID{Notification: id}, state, reason))
	}
	run("slow provider, then only a sent receipt", "", func(s *deliverytest.Scenario) {
		s.ScriptResponses(deliverytest.RespondOK.After(10 * time.Second))
		id := s.Submit(deliverytest.NoteRequest("k"))
		time.Sleep(35 * time.Second)
		report(s, id, notifier.StateSent, "")
		s.WantStates(id, waiting)
		s.WantEnd(id, "sent, sent")
		s.WantCalls("k:main k:shop", 40*time.Second)
	})
	run("delivered receipt", "", func(s *deliverytest.Scenario) {
		accepted := s.Accept(deliverytest.NoteRequest("k"))
		if d := accepted.Fresh.Deliveries; !d[0].AwaitReceipt || d[1].AwaitReceipt {
			s.T.Errorf("got %+v, want await_receipt on the first hop only", d)
		}
		s.WantStates(accepted.ID, waiting)
		report(s, accepted.ID, notifier.StateDelivered, "")
		s.WantStates(accepted.ID, "delivered, suppressed gave_up")
	})
	run("delivered receipt repeated after a crash", "", func(s *deliverytest.Scenario) {
		id := s.Submit(deliverytest.NoteRequest("k"))
		stored := deliverytest.NewReceipt(notifier.DeliveryID{Notification: id}, notifier.StateDelivered, "")
		if _, err := s.Ledger.AddEvidence(s.T.Context(), ledger.Owner(stored.ProviderID), ledger.ReceiptEvidence(&stored)); err != nil {
			s.T.Fatal(err)
		}
		s.WantStates(id, "delivered, pending next_channel")
		report(s, id, notifier.StateDelivered, "")
		s.WantStates(id, "delivered, suppressed gave_up")
	})
	run("failure receipt", "", func(s *deliverytest.Scenario) {
		id := s.Submit(deliverytest.NoteRequest("k"))
		time.Sleep(5 * time.Second)
		report(s, id, notifier.StateRejected, notifier.ReasonRefused)
		s.WantEnd(id, "rejected refused, sent")
		s.WantCalls("k:main k:shop", 5*time.Second)
	})
	run("cancellation", "", func(s *deliverytest.Scenario) {
		id := s.Submit(deliverytest.NoteRequest("k"))
		if _, err := s.Engine.Cancel(s.T.Context(), "default", id, notifier.Cancellation{Reason: notifier.ReasonCaller}); err != nil {
			s.T.Fatal(err)
		}
		time.Sleep(time.Minute)
		s.WantStates(id, "sent, cancelled caller")
	})
	run("newer version", "", func(s *deliverytest.Scenario) {
		var ids []notifier.ID
		for _, version := range []int64{1, 2} {
			req := deliverytest.NoteRequest(fmt.Sprint("v", version))
			req.Entity = "order"
			req.Version = version
			ids = append(ids, s.Submit(req))
		}
		s.WantEnd(ids[0], "sent, suppressed stale")
		s.WantEnd(ids[1], "sent, sent")
	})
	for limit, want := range map[int]string{1: "sent, suppressed capped", 2: "sent, sent"} {
		run(fmt.Sprint("cap of ", limit, " on both channels"),
			fmt.Sprintf("caps: [{name: both, on: [email, apns], limit: %d, window: 1h}]", limit), func(s *deliverytest.Scenario) {
				s.WantEnd(s.Submit(deliverytest.NoteRequest("k")), want)
			})
	}
}
