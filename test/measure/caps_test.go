//go:build measure

package measure

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A tenant cap adds at most 15% to the CPU time of the node and its stores. The types alternate on one node.
func TestMeasureTenantCap(t *testing.T) {
	const rounds, messages = 9, 3000
	plain := e2e.QuickPolicy(notifier.OrderClaimFirst, 0)
	policies := map[string]string{
		"plain":    plain,
		"thousand": plain + "caps: [{name: thousand, scope: tenant, limit: 1000, window: 50ms}]\n",
		"million":  plain + "caps: [{name: million, scope: tenant, limit: 1000000, window: 24h, then: pause}]\n",
	}
	for _, ledger := range []string{"sqlite", "postgres"} {
		t.Run(ledger, func(t *testing.T) {
			sim := e2e.StartProviders(t)
			dir := e2e.WriteInstallation(t, sim, 0, policies)
			if ledger == "postgres" {
				database := servertest.NewPostgres(t).Database(t)
				if _, err := postgres.Migrate(t.Context(), database); err != nil {
					t.Fatal(err)
				}
				dir = e2e.NodeFolder(t, dir, database, servertest.NewRedis(t).URL())
			}
			node := e2e.NewServer(t, testkit.Binary(t), dir)
			node.Client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}, Timeout: testkit.Timeout}
			node.Start()
			var next, received atomic.Int64
			sim.Watch(func(*simulate.Request) { received.Add(1) })
			types, ratios := []string{"plain", "thousand", "million"}, map[string][]float64{}
			for range rounds {
				cpu := map[string]float64{}
				for _, typ := range types {
					cpu[typ] = -cpuOfDescendants(t)
					var senders sync.WaitGroup
					for range 50 {
						senders.Go(func() {
							for range messages / 50 {
								if _, err := node.Send(e2e.MessageTo(sim, typ, "apns", int(next.Add(1)))); err != nil {
									t.Error(err)
								}
							}
						})
					}
					senders.Wait()
					testkit.Eventually(t, "the provider has every message", func() bool { return received.Load() >= next.Load() })
					cpu[typ] += cpuOfDescendants(t)
				}
				for typ := range cpu {
					ratios[typ] = append(ratios[typ], cpu[typ]/cpu["plain"])
				}
				types = append(types[1:], types[0])
			}
			for _, typ := range []string{"thousand", "million"} {
				slices.Sort(ratios[typ])
				summary := fmt.Sprintf("a limit of a %s: %.2f times the CPU time (rounds: %.2f)", typ, ratios[typ][rounds/2], ratios[typ])
				if t.Log(summary); ratios[typ][rounds/2] > 1.15 {
					t.Error("want at most 1.15 times")
				}
			}
		})
	}
}

// cpuOfDescendants returns the CPU seconds of this process's children and grandchildren.
func cpuOfDescendants(t *testing.T) (seconds float64) {
	var children []int
	for _, p := range e2e.ListProcesses(t) {
		if p.PPID == os.Getpid() {
			children = append(children, p.PID)
		}
	}
	if len(children) == 0 {
		t.Fatal("found no child process: CPU time is measured only on Linux")
	}
	return e2e.CPUTimeOf(t, children).Seconds()
}
