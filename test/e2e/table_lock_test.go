package e2e

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A table is locked when a route's first hop falls due. Its only attempt is made after the lock, through either account,
// and no fallback starts.
func TestTableLock_CostsNoAttempt(t *testing.T) {
	requireFullRun(t)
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
	for account, settings := range map[string]string{primaryAccount: "failover: {to: backup}", backupAccount: forcedFailover} {
		t.Run(account, func(t *testing.T) {
			t.Parallel()
			policies := map[string]string{}
			for _, order := range []notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst} {
				policies[string(order)] = fmt.Sprintf(policy, order)
			}
			providers := startProviderPair(t)
			dir := providers.writeInstallation(t, "email", settings, policies)
			database := ledgerDatabase(t)
			c := newCluster(t, testkit.Binary(t), dir, 1, database, database, servertest.SharedRedis(t).URL())
			node := c.nodes[0]
			conn, err := pgx.Connect(t.Context(), database)
			requireNoError(t, err)
			defer conn.Close(t.Context())

			due := time.Now().Add(10 * time.Second)
			var messages []message
			for typ := range policies {
				m := messageTo(providers.backup, typ, "email", len(messages))
				maps.Copy(m.To, addressesFor(providers.backup, "apns", len(messages)))
				m.SendAt = due
				node.mustSend(m, false)
				messages = append(messages, m)
			}
			_, err = conn.Exec(t.Context(), "BEGIN; LOCK notification")
			requireNoError(t, err)
			testkit.Eventually(t, "a lease fails", func() bool { return strings.Contains(node.readLog(), "failed to lease deliveries") })
			_, err = conn.Exec(t.Context(), "ROLLBACK")
			requireNoError(t, err)

			c.awaitAllFinished()
			for _, m := range messages {
				used, unused := effectsOf(providers.primary, m.addresses()), effectsOf(providers.backup, m.addresses())
				if account == backupAccount {
					used, unused = unused, used
				}
				if len(used) != 1 || used[0].Channel != "email" || len(unused) > 0 {
					t.Errorf("%s: got %+v, and %+v at the other provider; want one email", m.Type, used, unused)
				}
			}
			c.checkLedger()
		})
	}
}
