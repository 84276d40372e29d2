package crash

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Replication stops, the primary dies and the standby is promoted. With a synchronous standby,
// every acknowledged notification survives. With an asynchronous one, some are lost, and /readyz
// has warned about it. The node has the restricted role and a URL with both hosts.
func TestStandby_Promotion(t *testing.T) {
	t.Parallel()
	for _, mode := range e2e.SampleOrAll([]string{"async"}, []string{"sync", "async"}) {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			sim, bin := e2e.StartProviders(t), testkit.Binary(t)
			primary := servertest.NewPostgres(t)
			migrateAndCreateNodeRole(t, primary.URL())
			standby := e2e.StartStandby(t, primary, mode)
			ledger := fmt.Sprintf("postgres://node@%s,%s/postgres?sslmode=disable", standby.Addr(), primary.Addr())
			dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 0)})
			node := e2e.NewCluster(t, bin, dir, 1, primary.URL(), ledger, servertest.NewRedis(t).URL()).Nodes[0]
			if parts, ready := node.ReadDegradedComponents(); !ready || slices.Contains(parts, "ledger_config") != (mode == "async") {
				t.Errorf("/readyz: got ready=%t, degraded=%q; want ledger_config only with an asynchronous standby", ready, parts)
			}
			numbered := func(n int) e2e.Message {
				return e2e.Message{Key: fmt.Sprint("key-", n), Type: "note", Recipient: "u_1", To: e2e.AddressesFor(sim, "apns", n), Data: map[string]string{"text": "hello"}}
			}
			var acknowledged []string
			for n := range 10 {
				acknowledged = append(acknowledged, node.MustSend(numbered(n), false))
			}

			_ = standby.Kill() // servertest fails the test on errors
			if mode == "sync" {
				node.Client = &http.Client{Timeout: time.Second} // the commit blocks without a standby
			}
			if id, _, err := node.Post(numbered(10)); err == nil {
				acknowledged = append(acknowledged, id)
			}
			node.Client = nil
			_ = primary.Kill()
			_ = standby.Restart()
			e2e.Promote(t, standby)

			node.MustSend(numbered(11), false)
			lost := 0
			for _, id := range acknowledged {
				var status int
				testkit.Eventually(t, "the node reads from the promoted standby", func() bool {
					status = e2e.StatusOf(strings.TrimPrefix(node.URL(), "http://") + "/v1/notifications/" + id)
					return status == http.StatusOK || status == http.StatusNotFound
				})
				if status == http.StatusNotFound {
					lost++
				}
			}
			if (lost > 0) != (mode == "async") {
				t.Errorf("%d of %d acknowledged notifications were lost", lost, len(acknowledged))
			}
		})
	}
}

// migrateAndCreateNodeRole creates a ledger, and the login "node" with the privileges of roles.sql.
func migrateAndCreateNodeRole(t *testing.T, url string) {
	t.Helper()
	if _, err := postgres.Migrate(t.Context(), url); err != nil {
		t.Fatal(err)
	}
	roles, err := os.ReadFile("../../deploy/roles.sql")
	if err != nil {
		t.Fatal(err)
	}
	e2e.ExecSQL(t, url, string(roles), `CREATE ROLE node LOGIN IN ROLE notifier_node`)
}
