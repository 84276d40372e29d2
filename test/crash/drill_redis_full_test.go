//go:build measure

package crash

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// testFullRedis makes Redis reach maxmemory, so that it rejects new data but still serves reads and deletions.
func (d *drill) testFullRedis(t *testing.T) {
	primary := d.redis.Primary().Client()
	e2e.RequireNoError(t, primary.ConfigSet(t.Context(), "maxmemory", "1").Err())
	d.awaitAlerts("NotifierRedisAway")
	d.checkRunbookOutput(t, "NotifierRedisAway", `"redis"`)
	for i, s := range d.Nodes {
		if !strings.Contains(s.ReadLog(), "OOM command not allowed") {
			t.Errorf("the log of node %d lacks the error from Redis", i+1)
		}
	}
	d.awaitSends(t) // send_first continues
	e2e.RequireNoError(t, primary.ConfigSet(t.Context(), "maxmemory", "0").Err())
	d.awaitAlerts()
}
