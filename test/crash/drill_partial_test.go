//go:build measure

package crash

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// TestDrillPartialFailures plays failures that affect only part of an account's messages. It has its own
// nodes, because NotifierReputationAtRisk lasts for a day.
func TestDrillPartialFailures(t *testing.T) {
	t.Parallel()
	d := newDrill(t)
	d.checkNoAlerts(t)
	t.Run("iPhones fail", func(t *testing.T) { d.reuseFor(t); d.testIPhonesFail(t) })
	t.Run("bounces and complaints", func(t *testing.T) { d.reuseFor(t); d.testBouncesAndComplaints(t) })
}

// testIPhonesFail makes FCM refuse a third of the devices, as it does when Firebase's APNs key is revoked.
func (d *drill) testIPhonesFail(t *testing.T) {
	const devices = 180
	token := func(n int) string { return fmt.Sprintf("fGh-12345678:APA91b%0120d", n) }
	var faults []simulate.Fault
	for n := 2; n < devices; n += 3 {
		faults = append(faults, simulate.Fault{Channel: "fcm", Address: token(n), Kind: simulate.FaultStatus, Status: http.StatusUnauthorized, Reason: "THIRD_PARTY_AUTH_ERROR"})
	}
	d.sim.SetFaults(faults)
	var android, iPhones []string
	for n := range devices {
		id := d.Nodes[0].MustSend(e2e.Message{Key: fmt.Sprint("push-", n), Type: "other", Recipient: fmt.Sprint("p_", n),
			To: map[string][]map[string]string{"fcm": {{"token": token(n)}}}, Data: map[string]string{"text": "hello"}}, false)
		if n%3 == 2 {
			iPhones = append(iPhones, id)
		} else {
			android = append(android, id)
		}
	}
	wantSent := func(ids []string) {
		t.Helper()
		for _, n := range d.Nodes[0].AwaitFinished(ids) {
			if n.State != notifier.StateSent {
				t.Fatalf("%s is %s, want sent", n.Key, n.State)
			}
		}
	}
	wantSent(android)
	d.awaitAlerts("NotifierAccountPartlyFailing", "NotifierTypeFailing")
	d.wantOnlyFiring(t, 2, `channel="fcm"`)
	if paged := d.queryAlerts(`ALERTS{alertstate="firing", severity="page", account="shop"}`); len(paged) != 1 {
		t.Errorf("got the pages %v for the account, want one", paged)
	}
	d.sim.SetFaults(nil)
	wantSent(iPhones)
	d.awaitAlerts()
}

// testBouncesAndComplaints sends a campaign of which 12% bounce and 3% are reported as spam.
func (d *drill) testBouncesAndComplaints(t *testing.T) {
	var ids []string
	for n := range 200 {
		ids = append(ids, d.sendEmail(t, "news", n))
		if n%10 == 0 { // keeps NotifierReceiptsStopped quiet
			d.confirmEmail(t, ids[n])
		}
	}
	// Spread the events as a load balancer would. Each node compares bounces with its own sends.
	for n, id := range ids[:30] {
		event := "HardBounce"
		if n < 6 {
			event = "SpamComplaint"
		}
		postEmailEvent(t, d.Nodes[n%len(d.Nodes)], id, event)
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
