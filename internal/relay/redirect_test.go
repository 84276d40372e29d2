package relay

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A message that is posted again starts at the default server, whose failure must not be attributed to the home region.
func TestPostBatch_ForgetsAnEarlierRedirect(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := startOutageFixture(t, "default.invalid", refuseConnection)
		f.server.setError("moved", movedToEU)
		r := newRecord("moved")
		m, err := r.toMessage(time.Now(), f.relay.cfg)
		check(t, err)
		f.relay.postBatch(t.Context(), []*message{m})
		if m.home() != "eu" {
			t.Fatalf("got the home %q after a 421 response, want eu", m.home())
		}

		f.failing.Store(true)
		f.relay.postBatch(t.Context(), []*message{m})
		if err := m.result.Err; m.home() != "" || err == nil || strings.Contains(err.Error(), "home region") {
			t.Errorf("got the home %q and the error %v, want a failure of the default server", m.home(), err)
		}
	})
}
