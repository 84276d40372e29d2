package growth

import (
	"log/slog"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
)

const customer = "acme"

var webhookLane = notifier.Lane{Channel: notifier.ChannelWebhook, Account: "main", Priority: notifier.PriorityNormal}

// failWebhooks adds webhooks whose first attempt failed a minute ago.
func (r *run) failWebhooks() {
	intents := r.newIntents(webhookLane, batch, true)
	for i := range intents {
		intents[i].Order = notifier.OrderSendFirst
		intents[i].Recipient = customer
	}
	r.requeue(r.accept(intents), ledger.Return{Reason: notifier.ReasonBackoff, After: day, Try: true, Fail: true, Record: true})
	r.clock.Add(time.Minute)
}

func (r *run) retryAllWebhooks() { r.retryNow(notifier.Filter{State: notifier.StatePending}) }

func (r *run) retryCustomerWebhooks() {
	r.retryNow(notifier.Filter{State: notifier.StatePending, Recipient: customer})
}

func (r *run) retryNow(f notifier.Filter) {
	l := store.New(r.Ledger)
	l.Clock.Observe(time.Now(), r.clock.Now())
	service := admin.New(l, nil, nil, nil, nil, nil, slog.New(slog.DiscardHandler))
	_, err := service.RedriveAll(r.t.Context(), notifier.Selection{Tenant: "shop", Filter: f}, notifier.Redrive{})
	r.check(err)
	r.leased = r.lease(webhookLane, batch)
}
