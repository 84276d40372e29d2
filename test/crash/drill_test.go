//go:build measure

package crash

import (
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// TestDrill runs Prometheus with the rules in deploy/ against three nodes under load. Each failure
// must fire only its own alerts, and the runbook's steps must resolve them.
func TestDrill(t *testing.T) {
	t.Parallel()
	d := newDrill(t)
	d.checkNoAlerts(t)
	for _, failure := range []struct {
		name string
		play func(*testing.T)
	}{
		{"provider outage", d.testProviderOutage},
		{"silent accounts", d.testSilentAccounts},
		{"node down", d.testNodeDown},
		{"rejected credentials", d.testRejectedCredentials},
		{"retries have new keys", d.testNewKeyRetries},
		{"Redis outage", d.testRedisOutage},
		{"full Redis", d.testFullRedis},
		{"Redis has lost its data", d.testRedisDataLoss},
		{"read-only ledger", d.testReadOnlyLedger},
		{"failing requests", d.testFailingRequests},
		{"restored ledger", d.testLedgerRestore},
	} {
		t.Run(failure.name, func(t *testing.T) {
			d.reuseFor(t)
			failure.play(t)
			d.checkNoAlerts(t)
		})
	}
}

func (d *drill) testProviderOutage(t *testing.T) {
	d.must(func() error { defer d.proxy.Cut(); return d.proxy.Refuse(true) })
	d.awaitAlerts("NotifierProviderFails")
	for _, line := range d.runbookCommands("NotifierProviderFails") {
		if out, code := d.runCommand(d.Nodes[0], line); code != 0 || !strings.Contains(out, "breaker") {
			t.Errorf("%s: got exit code %d and no delivery that waits for the breaker:\n%s", line, code, out)
		}
	}
	d.must(func() error { return d.proxy.Refuse(false) })
	d.awaitAlerts()
}

func (d *drill) testNodeDown(*testing.T) {
	d.Nodes[2].Kill()
	d.awaitAlerts("NotifierNodeAway")
	d.Nodes[2].Start()
	d.writeTargets()
	d.awaitAlerts()
}

func (d *drill) testRejectedCredentials(t *testing.T) {
	key := d.sim.Files().APNsKeyID
	d.replaceInConfigs(key, "OTHERKEY01")
	for _, s := range d.Nodes {
		d.restartNode(s)
	}
	d.awaitAlerts("NotifierCredentialsRefused")
	look, fix := d.runbookCommands("NotifierCredentialsRefused")[:1], d.runbookCommands("NotifierCredentialsRefused")[1:]
	if out, code := d.runCommand(d.Nodes[0], look[0]); code != 3 || !strings.Contains(out, "apns.shop: bad_credentials") {
		t.Errorf("%s: got exit code %d, want 3 and the account's name:\n%s", look[0], code, out)
	}
	// Wait for the earlier restarts to age out, because two within five minutes count as a crash loop.
	testkit.Eventually(t, "the first restarts are forgotten", func() bool { return len(d.queryAlerts(`ALERTS{alertname="NotifierNodeAway"}`)) == 0 })
	d.replaceInConfigs("OTHERKEY01", key)
	for _, s := range d.Nodes {
		for _, line := range fix {
			if out, code := d.runCommand(s, line); code != 0 {
				t.Errorf("%s: got exit code %d\n%s", line, code, out)
			}
		}
	}
	d.awaitAlerts()
}

// testNewKeyRetries imitates a client that retries each of ten sent messages a hundred times,
// through all nodes and with a new idempotency key each time.
func (d *drill) testNewKeyRetries(t *testing.T) {
	const intents, first = 10, 40 // includes u_42, which the runbook uses
	for i := range 100 * intents {
		if _, err := d.Nodes[i%len(d.Nodes)].Send(d.newMessage(fmt.Sprint("retry-", i), first+i%intents)); err != nil {
			t.Fatal(err)
		}
	}
	d.awaitAlerts("NotifierLookalikes")
	lines := d.runbookCommands("NotifierLookalikes")
	for i, want := range []string{"u_42\n", "retry-"} {
		if out, code := d.runCommand(d.Nodes[0], lines[i]); code != 0 || !strings.Contains(out, want) {
			t.Errorf("%s: got exit code %d, want it to show %q:\n%s", lines[i], code, want, out)
		}
	}
	d.awaitAlerts() // the alert resolves once the retries stop
}
