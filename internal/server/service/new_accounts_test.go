package service_test

import (
	"fmt"
	"net/mail"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

// Customers are added by reload while the earlier ones send. No request is rejected, and every email arrives once, from
// its customer's sender. Every fourth account is forced to its backup, which is already running.
func TestReload_AddsAccountsUnderTraffic(t *testing.T) {
	t.Parallel()
	for _, nodeCount := range []int{1, 3} {
		t.Run(fmt.Sprint(nodeCount, " nodes"), func(t *testing.T) {
			t.Parallel()
			var mu sync.Mutex
			senders := map[string][]string{} // by recipient
			sim, err := simulate.Start(simulate.Config{Dir: t.TempDir(), Arrived: func(e simulate.Entry) {
				m, err := mail.ReadMessage(strings.NewReader(e.Text))
				if err != nil {
					t.Error(err)
					return
				}
				mu.Lock()
				defer mu.Unlock()
				senders[e.Address] = append(senders[e.Address], strings.Trim(m.Header.Get("From"), "<>"))
			}})
			noError(t, err)
			t.Cleanup(func() { noError(t, sim.Close()) })

			var stores, keys, accounts string
			if nodeCount > 1 {
				_, stores = newMigratedStores(t)
			}
			senderOf := func(customer int) string { return fmt.Sprintf("c%d@example.com", customer) }
			addCustomer := func(i int, more string) string {
				keys += fmt.Sprintf("- {name: c%d, tenant: c%[1]d, scopes: [send], sha256: %s}\n", i, testkit.HashKey(fmt.Sprint("c", i)))
				accounts += strings.Replace(emailAccount(fmt.Sprint("c", i), sim, more), "a@example.com", senderOf(i), 1)
				return stores + "api_keys:\n" + keys + "channels:\n  email:\n" + accounts
			}
			settings := addCustomer(0, "") // the shared account
			var nodes []*node
			for range nodeCount {
				nodes = append(nodes, startNode(t, settings, "email"))
			}

			want := map[string]string{}
			var sent, customers atomic.Int64
			send := func(n *node, customer int) {
				i := sent.Add(1)
				to := fmt.Sprintf("u%d@example.com", i)
				mu.Lock()
				if want[to] = senderOf(customer); customer%4 == 0 {
					want[to] = senderOf(0)
				}
				mu.Unlock()
				body := notificationJSON([]string{"claim_first", "send_first"}[i%2], to, `"email": [{"address": "`+to+`"}]`)
				n.callAs(fmt.Sprint("c", customer), `"state":"sent"`, postNotification, body)
			}
			customers.Store(1)
			var done atomic.Bool
			var traffic sync.WaitGroup
			stop := func() { done.Store(true); traffic.Wait() }
			defer stop()
			for w := range 3 {
				traffic.Go(func() {
					for i := 0; !done.Load(); i++ {
						send(nodes[w%nodeCount], i%int(customers.Load()))
					}
				})
			}
			for i := 1; i <= testkit.Size(4, 20); i++ {
				more := fmt.Sprintf("tenants: [c%d]", i)
				if i%4 == 0 {
					more += ", failover: {to: c0, force: true}"
				}
				settings := addCustomer(i, more)
				for _, n := range nodes {
					n.reload(settings)
					send(n, i) // before the other nodes know the account
				}
				customers.Add(1)
			}
			stop()

			testkit.Eventually(t, "every email has arrived", func() bool {
				mu.Lock()
				defer mu.Unlock()
				return len(senders) == len(want)
			})
			for to, sender := range want {
				if got := senders[to]; len(got) != 1 || got[0] != sender {
					t.Errorf("%s got emails from %v, want one from %s", to, got, sender)
				}
			}
			t.Logf("%d emails", len(want))
		})
	}
}
