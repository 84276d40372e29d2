//go:build measure

package e2e

import (
	"strings"
	"testing"
)

// testFullRedis makes Redis reach maxmemory, so that it rejects new data but still serves reads and deletions.
func (d *drill) testFullRedis(t *testing.T) {
	primary := d.redis.Primary().Client()
	requireNoError(t, primary.ConfigSet(t.Context(), "maxmemory", "1").Err())
	d.awaitAlerts("NotifierRedisAway")
	d.checkRunbookOutput(t, "NotifierRedisAway", `"redis"`)
	for i, s := range d.nodes {
		if !strings.Contains(s.readLog(), "OOM command not allowed") {
			t.Errorf("the log of node %d lacks the error from Redis", i+1)
		}
	}
	d.awaitSends(t) // send_first continues
	requireNoError(t, primary.ConfigSet(t.Context(), "maxmemory", "0").Err())
	d.awaitAlerts()
}
