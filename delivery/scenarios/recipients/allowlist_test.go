package recipients

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func TestAllowlist_StopsAnAttemptThatHasStarted(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"claim_first", "send_first"} {
		var removed atomic.Bool
		deliverytest.RunScenario(t, order, "order: "+order+"\nexpires_after: 1h\nchannels: [{channel: email, account: main}]", func(s *deliverytest.Scenario) {
			s.ScriptResponses(deliverytest.RespondOK.ConnectingFor(time.Second))
			id := s.Submit(deliverytest.NoteRequest("k"))
			s.WantStates(id, "sending")
			removed.Store(true)
			s.WantEnd(id, "suppressed not_allowed")
			s.WantCalls("", 0)
		}, func(_ *testing.T, c *delivery.Config) {
			c.Allow = func(notifier.Channel, notifier.Address) bool { return !removed.Load() }
		})
	}
}
