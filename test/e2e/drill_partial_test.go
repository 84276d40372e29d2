//go:build measure

package e2e

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// TestDrillPartialFailures plays failures that affect only part of an account's messages. It has its own
// nodes, because NotifierReputationAtRisk lasts for a day.
func TestDrillPartialFailures(t *testing.T) {
	t.Parallel()
	d := newDrill(t)
	d.checkNoAlerts(t)
	t.Run("bounces and complaints", func(t *testing.T) { d.reuseFor(t); d.testBouncesAndComplaints(t) })
}

// testBouncesAndComplaints sends a campaign of which 12% bounce and 3% are reported as spam.
func (d *drill) testBouncesAndComplaints(t *testing.T) {
	for n := range 200 {
		id := d.sendEmail(t, "news", n)
		if n%100 >= 88 {
			d.postEmailEvent(t, id, "HardBounce")
			continue
		}
		d.confirmEmail(t, id)
		if n%100 < 3 {
			d.postEmailEvent(t, id, "SpamComplaint")
		}
	}
	d.awaitAlerts("NotifierReputationAtRisk")
	d.wantOnlyFiring(t, 2, `alertname="NotifierReputationAtRisk", account="news", kind=~"hard_bounce|complaint"`)
}

// wantOnlyFiring waits until n alerts with these labels fire, and checks that no other does.
func (d *drill) wantOnlyFiring(t *testing.T, n int, labels string) {
	t.Helper()
	testkit.Eventually(t, labels+" fires", func() bool { return len(d.queryAlerts(`ALERTS{alertstate="firing", `+labels+`}`)) == n })
	if all := d.queryAlerts(`ALERTS{alertstate="firing"}`); len(all) != n {
		t.Errorf("got the alerts %v, want only %s", all, labels)
	}
}
