package stores

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
	"github.com/notifier/notifier/internal/testkit/mailserver"
)

// Cancellations, pauses, refusals, lost connections and failed permits interrupt the dialogues of a capped route's last hop.
// No recipient may get two messages, and every state must agree with what arrived.
func TestLatePermit_Random(t *testing.T) {
	t.Parallel()
	// The email is short, so one write carries its text and its final dot, and the server counts no failed upload.
	const policy = "route: first\nchannels: [{channel: apns, give_up_after: 10m}, email]\n" +
		"caps: [{name: daily, limit: 1, window: 24h, on: [email, apns]}]\n"
	random := rand.New(rand.NewPCG(*deliverytest.FeaturesSeed, 0))
	l := newWatchedLedger(t)
	w := startMailWorld(t, l, true, mailserver.Config{Latency: 2 * time.Millisecond}, policy)
	w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
		return channels.Result{Outcome: notifier.OutcomeInvalidAddress, Reason: notifier.ReasonInvalidAddress}
	}
	var failsPermit atomic.Bool
	l.SetFaults(func() error {
		if failsPermit.Swap(false) {
			return errors.New("the response was lost")
		}
		return nil
	}, nil)

	ids := make([]notifier.ID, testkit.Size(40, 400))
	var cancellations sync.WaitGroup
	for i := range ids {
		req := deliverytest.NewRequest("note", fmt.Sprint("user", i))
		req.Recipient = fmt.Sprint("u_", i/2) // each pair shares a cap
		req.To[notifier.ChannelEmail] = []notifier.Address{{Value: mailbox(req.Key)}}
		if random.IntN(3) > 0 {
			delete(req.To, notifier.ChannelAPNs)
		}
		id := w.Accept(req).ID
		ids[i] = id
		time.Sleep(time.Duration(random.IntN(15)) * time.Millisecond)
		switch random.IntN(10) {
		case 0, 1, 2:
			cancellations.Go(func() {
				if _, err := w.Engine.Cancel(t.Context(), "default", id, notifier.Cancellation{Reason: notifier.ReasonCaller}); err != nil {
					t.Error(err)
				}
			})
		case 3:
			w.Resume(w.Pause(notifier.Pause{Type: "note", Tenant: "default"}).ID)
		case 4:
			w.server.Hold(mailserver.Rcpt).ReleaseWith("550 5.1.1 No such user")
		case 5:
			failsPermit.Store(true)
		case 6:
			if w.server.Connections() < 3 { // more failures in a row would open the circuit breaker
				w.server.HangUp()
			}
		}
	}
	cancellations.Wait()
	for _, id := range ids {
		if err := w.Engine.Wait(t.Context(), "default", id); err != nil {
			t.Fatal(err)
		}
	}
	w.Stop()

	arrivedByPair := map[int]int{}
	for i, id := range ids {
		n, err := l.Notification(t.Context(), "default", id)
		if err != nil {
			t.Fatal(err)
		}
		d := n.Deliveries[len(n.Deliveries)-1]
		arrived := w.server.Copies(mailbox(n.Key))
		if arrived > min(1, d.PossibleEffects) || d.State == notifier.StateSent && arrived == 0 {
			t.Errorf("seed %d: %s arrived %d times: %+v", *deliverytest.FeaturesSeed, n.Key, arrived, d)
		}
		arrivedByPair[i/2] += arrived
		if arrivedByPair[i/2] > 1 {
			t.Errorf("seed %d: the recipient of %s got %d messages under a cap of 1", *deliverytest.FeaturesSeed, n.Key, arrivedByPair[i/2])
		}
	}
	if w.server.Reached(mailserver.Dot) == 0 {
		t.Error("no email was sent")
	}
}
