package delivery_test

import (
	"testing"
	"testing/synctest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// An account that a reload adds gets lookups, although no account supported them at startup.
func TestPrepareReload_StartsLookups(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var cfg *delivery.Config
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("nudge", lookupNudge), func(c *delivery.Config, _ map[string]string) {
			cfg = c
			delivery.LookSoon(c)
		})
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.LostReply)
		added := &lookupProvider{Provider: w.Provider, answer: func(int64) (channels.Found, error) { return channels.Found{Sent: true}, nil }}
		req := deliverytest.NewRequest("nudge", "k")
		cfg.Accounts[notifier.ChannelAPNs]["own"] = delivery.Account{Channel: added, Tenants: &[]string{req.Tenant}}
		commit, err := delivery.PrepareReload(t.Context(), w.Engine.Engine, cfg.Policies, cfg.Templates, cfg.Accounts)
		if err != nil {
			t.Fatal(err)
		}
		commit()
		id := w.Accept(req).ID
		deliverytest.WaitUntil(t, "the lookup has found the message", func() bool {
			return w.SummarizeEnd(w.ReadStored(id)) == deliverytest.EndSummary{State: notifier.StateSent,
				Possible: 1, Requests: 1} && added.lookupCount.Load() == 1
		})
	})
}
