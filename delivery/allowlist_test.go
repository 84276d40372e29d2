package delivery_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
)

func TestAllowlist_StopsAnAttemptThatHasStarted(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"claim_first", "send_first"} {
		var removed atomic.Bool
		runScenario(t, order, "order: "+order+"\nexpires_after: 1h\nchannels: [{channel: email, account: main}]", func(s *scenario) {
			s.scriptResponses(respondOK.connectingFor(time.Second))
			id := s.send(noteRequest("k"))
			s.wantStates(id, "sending")
			removed.Store(true)
			s.wantEnd(id, "suppressed not_allowed")
			s.wantCalls("", 0)
		}, func(_ *testing.T, c *delivery.Config) {
			c.Allow = func(notifier.Channel, notifier.Address) bool { return !removed.Load() }
		})
	}
}
