//go:build measure

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// TestDrill runs Prometheus with the rules of deploy/ over three nodes with traffic. Each
// failure has to let its own alerts fire and no others, and what the page for on call says
// of them has to end it.
func TestDrill(t *testing.T) {
	t.Parallel()
	d := newDrill(t)
	d.quiet(t)
	for _, failure := range []struct {
		name string
		play func(*testing.T)
	}{
		{"a provider is away", d.providerAway},
		{"a node is gone", d.nodeGone},
		{"credentials are refused", d.credentialsRefused},
		{"retries have new keys", d.newKeys},
		{"Redis is away", d.redisAway},
		{"Redis has lost its data", d.redisEmptied},
		{"the ledger has no room", d.ledgerFull},
		{"the ledger is put back", d.ledgerPutBack},
	} {
		t.Run(failure.name, func(t *testing.T) {
			d.begin(t)
			failure.play(t)
			d.quiet(t)
		})
	}
}

func (d *drill) providerAway(t *testing.T) {
	d.must(func() error { defer d.proxy.Cut(); return d.proxy.Refuse(true) })
	d.await("NotifierProviderFails")
	for _, line := range d.entry("NotifierProviderFails") {
		if out, code := d.typed(d.nodes[0], line); code != 0 || !strings.Contains(out, "breaker") {
			t.Errorf("%s: got exit code %d and no delivery that waits for the breaker:\n%s", line, code, out)
		}
	}
	d.must(func() error { return d.proxy.Refuse(false) })
	d.await()
}

func (d *drill) nodeGone(*testing.T) {
	d.nodes[2].kill()
	d.await("NotifierNodeAway")
	d.nodes[2].start()
	d.watch()
	d.await()
}

func (d *drill) credentialsRefused(t *testing.T) {
	key := d.sim.Files().APNsKeyID
	d.configure(key, "OTHERKEY01")
	for _, s := range d.nodes {
		d.restart(s)
	}
	d.await("NotifierCredentialsRefused")
	look, mend := d.entry("NotifierCredentialsRefused")[:1], d.entry("NotifierCredentialsRefused")[1:]
	if out, code := d.typed(d.nodes[0], look[0]); code != 3 || !strings.Contains(out, "apns.shop: bad_credentials") {
		t.Errorf("%s: got exit code %d, want 3 and the account's name:\n%s", look[0], code, out)
	}
	// A node that restarts twice within five minutes is taken for one that crashes.
	testkit.Eventually(t, "the first restarts are forgotten", func() bool { return len(d.ask(`ALERTS{alertname="NotifierNodeAway"}`)) == 0 })
	d.configure("OTHERKEY01", key)
	for _, s := range d.nodes {
		for _, line := range mend {
			if out, code := d.typed(s, line); code != 0 {
				t.Errorf("%s: got exit code %d\n%s", line, code, out)
			}
		}
	}
	d.await()
}

// newKeys has a caller ask a hundred times for each of ten messages that were sent long
// ago, with a new key each time. A balancer spreads that over the nodes.
func (d *drill) newKeys(t *testing.T) {
	const intents, first = 10, 40 // u_42 of the page is among them
	for i := range 100 * intents {
		if _, err := d.nodes[i%len(d.nodes)].send(d.message(fmt.Sprint("retry-", i), first+i%intents)); err != nil {
			t.Fatal(err)
		}
	}
	d.await("NotifierLookalikes")
	lines := d.entry("NotifierLookalikes")
	for i, want := range []string{"u_42\n", "retry-"} {
		if out, code := d.typed(d.nodes[0], lines[i]); code != 0 || !strings.Contains(out, want) {
			t.Errorf("%s: got exit code %d, want it to show %q:\n%s", lines[i], code, want, out)
		}
	}
	d.await() // the caller has stopped
}
