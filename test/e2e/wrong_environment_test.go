package e2e

import (
	"io"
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
)

// With the wrong environment, APNs rejects every token. The application must keep them all, and the operator must be
// able to deliver the at-most-once campaign after the correction.
func TestWrongAPNsEnvironment(t *testing.T) {
	t.Parallel()
	for _, ledger := range ledgersToTest() {
		t.Run(ledger, func(t *testing.T) {
			t.Parallel()
			testWrongEnvironment(t, ledger == "postgres")
		})
	}
}

func testWrongEnvironment(t *testing.T, shared bool) {
	const devices = 24 // at least one of two nodes gets ten rejections
	sim := startProviders(t)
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
		m := messageTo(sim, "digest", "apns", n)
		ids = append(ids, nodes[0].mustSend(m, false))
		tokens = append(tokens, m.address())
	}
	if deleted := app.awaitDeletions(devices); len(deleted) > 0 {
		t.Errorf("the application deleted good tokens: %q", deleted)
	}
	reporter := slices.IndexFunc(nodes, func(s *server) bool {
		return strings.Contains(s.readPage("/readyz"), "account:apns.shop: last response: 400 BadDeviceToken")
	})
	if reporter < 0 {
		t.Fatal("no node reports the account")
	}
	command := regexp.MustCompile(`<code>notifier (redrive [^<]+)`).FindStringSubmatch(nodes[reporter].readPage("/accounts?id=apns.shop"))
	if command == nil {
		t.Fatal("the dashboard shows no redrive command")
	}

	uninstalled := tokens[0]
	sim.SetFaults([]simulate.Fault{{Address: uninstalled, Kind: simulate.FaultDeadToken}})
	for range 2 { // repeating the command must send nothing more
		newCLI(t, nil).mustRun(append(strings.Fields(command[1]), "-yes", "-server", nodes[0].url())...)
		if deleted := app.awaitDeletions(2 * devices); !slices.Equal(deleted, []string{uninstalled}) {
			t.Errorf("the application deleted %q, want only the uninstalled app's token", deleted)
		}
	}
	nodes[0].awaitFinished(ids)
	for _, token := range tokens[1:] {
		requests := effectsOf(sim, map[string]bool{token: true})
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

// readPage returns the body of a path that must respond with status 200.
func (s *server) readPage(path string) string {
	s.t.Helper()
	res, err := testkit.Client.Get(s.url() + path)
	if err != nil {
		s.t.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		s.t.Fatalf("GET %s: status %d, %v", path, res.StatusCode, err)
	}
	return string(body)
}
