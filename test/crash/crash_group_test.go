package crash

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const groupSize = 12

// groupMatrix has the crash matrix's rows for the steps that a group of attempts takes together. claims and counters are
// the group's keys in Redis after the kill.
var groupMatrix = []struct {
	order            notifier.Order
	point            string
	claims, counters int
}{
	{notifier.OrderClaimFirst, "claim.before", 0, 0},
	{notifier.OrderClaimFirst, "claim.after", groupSize, 0},
	{notifier.OrderClaimFirst, "caps.after", groupSize, groupSize},
	{notifier.OrderSendFirst, "claim.before", 0, 0},
	{notifier.OrderSendFirst, "claim.after", groupSize, 0},
	{notifier.OrderSendFirst, "caps.after", groupSize, groupSize},
}

// A node dies in a step of a group, before any call. After the restart, each message arrives once, although its cap
// leaves no room for a miscount.
func TestCrashMatrix_Groups(t *testing.T) {
	t.Parallel()
	bin := testkit.Binary(t, "faultpoint")
	for i, row := range groupMatrix {
		if !e2e.RunsEveryCell() && i != 2 {
			continue
		}
		t.Run(fmt.Sprint(row.order, "/", row.point), func(t *testing.T) {
			t.Parallel()
			sim, redis, database := e2e.StartProviders(t), servertest.NewRedis(t), e2e.LedgerDatabase(t)
			capped := map[notifier.Order]int{notifier.OrderClaimFirst: 1, notifier.OrderSendFirst: 2}[row.order]
			policy := strings.NewReplacer("send_timeout: 1m", "send_timeout: 8s", "lease: 2m", "lease: 8s").Replace(e2e.QuickPolicy(row.order, capped))
			dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": policy})
			c := e2e.NewCluster(t, bin, dir, 1, database, database, redis.URL(),
				"NOTIFIER_FAULT="+row.point, "NOTIFIER_FAULT_KEY=k-", "NOTIFIER_FAULT_ONCE="+filepath.Join(dir, "struck"))
			node, messages := c.Nodes[0], e2e.PushMessages(sim, 0, groupSize)
			first := e2e.MessageTo(sim, "note", "apns", groupSize)
			first.Key = "loads-the-scripts"
			node.AwaitFinished([]string{node.MustSend(first, false)})
			for i := range messages {
				messages[i].SendAt = time.Now().Add(time.Hour)
			}
			ids := node.MustSendBatch(messages)
			e2e.ExecSQL(t, database, `UPDATE later SET due = now()`) // they are then leased together
			node.AwaitDeath()
			counters := len(redis.Client().Keys(t.Context(), "{*/cap/*").Val()) - 1
			claims := len(redis.Client().Keys(t.Context(), "{*/"+strings.Repeat("?", 20)+"}").Val()) - 1
			// If the machine stalls, the group's call times out, and the attempts take the step alone.
			if e2e.Measured && (claims != row.claims || counters != row.counters) {
				t.Errorf("the kill found %d claims and %d counters, want %d and %d", claims, counters, row.claims, row.counters)
			}
			node.Start()
			for _, n := range node.AwaitFinished(ids) {
				if n.State != notifier.StateSent {
					t.Errorf("%s is %s, want sent", n.Key, n.State)
				}
			}
			for _, m := range messages {
				if got := len(e2e.EffectsOf(sim, m.Addresses())); got != 1 {
					t.Errorf("%s was sent %d times, want once", m.Key, got)
				}
			}
			c.CheckLedger()
		})
	}
}
