package crash

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A table is locked when a route's first hop falls due. Its only attempt is made after the lock, through either account,
// and no fallback starts.
func TestTableLock_CostsNoAttempt(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	const policy = `order: %s
data: {text: {required: true}}
lease: 12s
expires_after: 1h
retry: {max_attempts: 1}
route: first
channels:
  - {channel: email, template: note, give_up_after: 10m, send_timeout: 1m}
  - {channel: apns, template: note}
`
	for account, settings := range map[string]string{e2e.PrimaryAccount: "failover: {to: backup}", e2e.BackupAccount: forcedFailover} {
		t.Run(account, func(t *testing.T) {
			t.Parallel()
			policies := map[string]string{}
			for _, order := range []notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst} {
				policies[string(order)] = fmt.Sprintf(policy, order)
			}
			providers := e2e.StartProviderPair(t)
			dir := providers.WriteInstallation(t, "email", settings, policies)
			database := e2e.LedgerDatabase(t)
			c := e2e.NewCluster(t, testkit.Binary(t), dir, 1, database, database, servertest.SharedRedis(t).URL())
			node := c.Nodes[0]
			conn, err := pgx.Connect(t.Context(), database)
			e2e.RequireNoError(t, err)
			defer conn.Close(t.Context())

			due := time.Now().Add(10 * time.Second)
			var messages []e2e.Message
			for typ := range policies {
				m := e2e.MessageTo(providers.Backup, typ, "email", len(messages))
				maps.Copy(m.To, e2e.AddressesFor(providers.Backup, "apns", len(messages)))
				m.SendAt = due
				node.MustSend(m, false)
				messages = append(messages, m)
			}
			_, err = conn.Exec(t.Context(), "BEGIN; LOCK notification")
			e2e.RequireNoError(t, err)
			testkit.Eventually(t, "a lease fails", func() bool { return strings.Contains(node.ReadLog(), "failed to lease deliveries") })
			_, err = conn.Exec(t.Context(), "ROLLBACK")
			e2e.RequireNoError(t, err)

			c.AwaitAllFinished()
			for _, m := range messages {
				used, unused := e2e.EffectsOf(providers.Primary, m.Addresses()), e2e.EffectsOf(providers.Backup, m.Addresses())
				if account == e2e.BackupAccount {
					used, unused = unused, used
				}
				if len(used) != 1 || used[0].Channel != "email" || len(unused) > 0 {
					t.Errorf("%s: got %+v, and %+v at the other provider; want one email", m.Type, used, unused)
				}
			}
			c.CheckLedger()
		})
	}
}
