package delivery_test

import (
	"testing"
	"testing/synctest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
)

// An account that a reload adds gets lookups, although no account supported them at startup.
func TestPrepareReload_StartsLookups(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var cfg *delivery.Config
		w := newWorld(t, withPolicy("nudge", lookupNudge), func(c *delivery.Config, _ map[string]string) {
			cfg = c
			delivery.LookSoon(c)
		})
		w.provider.answer = scriptResults(lostReply)
		added := &lookupProvider{provider: w.provider, answer: func(int64) (channels.Found, error) { return channels.Found{Sent: true}, nil }}
		req := newRequest("nudge", "k")
		cfg.Accounts[notifier.ChannelAPNs]["own"] = delivery.Account{Channel: added, Tenants: &[]string{req.Tenant}}
		commit, err := delivery.PrepareReload(t.Context(), w.engine.Engine, cfg.Policies, cfg.Templates, cfg.Accounts)
		if err != nil {
			t.Fatal(err)
		}
		commit()
		id := w.accept(req).ID
		waitUntil(t, "the lookup has found the message", func() bool {
			return w.summarizeEnd(w.readStored(id)) == endSummary{notifier.StateSent, "", 1, 1} && added.lookupCount.Load() == 1
		})
	})
}
