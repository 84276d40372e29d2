package crash

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// With the wrong environment, APNs rejects every token. The application must keep them all, and the operator must be
// able to deliver the at-most-once campaign after the correction.
func TestWrongAPNsEnvironment(t *testing.T) {
	t.Parallel()
	for _, ledger := range e2e.LedgersToTest() {
		t.Run(ledger, func(t *testing.T) {
			t.Parallel()
			testWrongEnvironment(t, ledger == "postgres")
		})
	}
}

func testWrongEnvironment(t *testing.T, shared bool) {
	const devices = 24 // at least one of two nodes gets ten rejections
	sim := e2e.StartProviders(t)
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(receiver.Close)
	nodes, _ := startEventNodes(t, testkit.Binary(t), sim, receiver.URL, shared)
	app := &eventConsumer{t: t}
	var following sync.WaitGroup
	following.Go(func() { app.follow(t.Context(), nodes) })
	t.Cleanup(following.Wait)

	sim.SetFaults([]simulate.Fault{{Channel: "apns", Kind: simulate.FaultStatus, Status: http.StatusBadRequest, Reason: "BadDeviceToken"}})
	var ids, tokens []string
	for n := range devices {
		m := e2e.MessageTo(sim, "digest", "apns", n)
		ids = append(ids, nodes[0].MustSend(m, false))
		tokens = append(tokens, m.Address())
	}
	if deleted := app.awaitDeletions(devices); len(deleted) > 0 {
		t.Errorf("the application deleted good tokens: %q", deleted)
	}
	reporter := slices.IndexFunc(nodes, func(s *e2e.Server) bool {
		return strings.Contains(s.ReadPage("/readyz"), "account:apns.shop: last response: 400 BadDeviceToken")
	})
	if reporter < 0 {
		t.Fatal("no node reports the account")
	}
	command := regexp.MustCompile(`<code>notifier (redrive [^<]+)`).FindStringSubmatch(nodes[reporter].ReadPage("/accounts?id=apns.shop"))
	if command == nil {
		t.Fatal("the dashboard shows no redrive command")
	}

	uninstalled := tokens[0]
	sim.SetFaults([]simulate.Fault{{Address: uninstalled, Kind: simulate.FaultDeadToken}})
	for range 2 { // repeating the command must send nothing more
		e2e.NewCLI(t, nil).MustRun(append(strings.Fields(command[1]), "-yes", "-server", nodes[0].URL())...)
		if deleted := app.awaitDeletions(2 * devices); !slices.Equal(deleted, []string{uninstalled}) {
			t.Errorf("the application deleted %q, want only the uninstalled app's token", deleted)
		}
	}
	nodes[0].AwaitFinished(ids)
	for _, token := range tokens[1:] {
		requests := e2e.EffectsOf(sim, map[string]bool{token: true})
		if got := len(slices.DeleteFunc(requests, func(e simulate.Entry) bool { return !e.TookEffect })); got != 1 {
			t.Errorf("%s got %d pushes, want 1", token, got)
		}
	}
}

// awaitDeletions waits for the given number of events, and returns the addresses that they report as invalid.
func (c *eventConsumer) awaitDeletions(events int) (addresses []string) {
	var polled []notifier.Event
	testkit.Eventually(c.t, "every delivery has an event", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		polled = slices.Clone(c.polled)
		return len(polled) >= events
	})
	for _, e := range polled {
		if e.Reason == notifier.ReasonInvalidAddress {
			addresses = append(addresses, e.Address)
		}
	}
	return addresses
}
