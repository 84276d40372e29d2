//go:build measure

package crash

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

const drillReceiptSecret = "a-receipt-password"

// addEmailTypes adds the type "main" for the SMTP account, and the type "news" for a new account
// that has receipts. Each account has its own provider.
func (d *drill) addEmailTypes(t *testing.T) {
	provider := e2e.StartProviders(t)
	d.replaceInConfigs("  email:\n", fmt.Sprintf("  email:\n    news: {provider: postmark, api_key: %q, from: shop@example.com, endpoint: %q, allow_private: true, receipt_secrets: [%s]}\n",
		provider.Files().SMTPPassword, provider.HTTPURL(), drillReceiptSecret))
	for _, s := range d.Nodes {
		for _, name := range []string{"main", "news"} {
			testkit.WriteFiles(t, s.Dir, map[string]string{"policies/" + name + ".yaml": "order: send_first\ndescription: For a test.\nexpires_after: 2h\n" +
				"channels: [{channel: email, account: " + name + ", template: note}]\ndata: {text: {required: true}}\nretry: {initial: 1s, factor: 2, max: 4s}\n" +
				fmt.Sprintf("tombstone: %s\n", 15*time.Minute/e2e.Speedup)})
		}
		s.Stop()
		s.Start()
	}
}

// testSilentAccounts plays two failures that open no circuit breaker. One account's server greets with 421.
// The other account keeps sending well after its last receipt, and its provider confirms nothing.
func (d *drill) testSilentAccounts(t *testing.T) {
	d.confirmEmail(t, d.sendEmail(t, "news", 0))
	d.sim.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultReply, Stage: simulate.StageConnect, Status: 421, Reason: "4.3.2 Service not available"}})
	for n := 1; n <= 30; n++ {
		d.sendEmail(t, "main", n)
	}
	d.awaitAlerts("NotifierAccountStalled")
	var last string
	for n := 1; n <= 30; n++ {
		last = d.sendEmail(t, "news", n)
	}
	d.awaitAlerts("NotifierAccountStalled", "NotifierReceiptsStopped")
	for alert, account := range map[string]string{"NotifierAccountStalled": "main", "NotifierReceiptsStopped": "news"} {
		if wrong := d.queryAlerts(fmt.Sprintf(`ALERTS{alertname=%q, account!=%q}`, alert, account)); len(wrong) > 0 {
			t.Errorf("%s also fires for another account than %s", alert, account)
		}
	}
	d.sim.SetFaults(nil)
	d.confirmEmail(t, last)
	d.awaitAlerts()
}

func (d *drill) sendEmail(t *testing.T, typ string, n int) (id string) {
	t.Helper()
	id, err := d.Nodes[n%2].Send(e2e.Message{Key: fmt.Sprint(typ, "-", n), Type: typ, Recipient: fmt.Sprint("r_", n),
		To: e2e.AddressesFor(d.sim, "email", n), Data: map[string]string{"text": "hello"}})
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// confirmEmail posts a receipt for a notification to the node that accepts no emails.
func (d *drill) confirmEmail(t *testing.T, id string) {
	t.Helper()
	postEmailEvent(t, d.Nodes[2], id, "Delivery")
}

// postEmailEvent posts a Postmark event about a notification, once it has been sent.
func postEmailEvent(t *testing.T, s *e2e.Server, id, event string) {
	t.Helper()
	s.AwaitFinished([]string{id})
	n, _ := s.GetNotification(id)
	body := fmt.Sprintf(`{"RecordType": %q, "Type": %q, "DeliveredAt": %q, "Metadata": {"delivery": %q}}`,
		strings.TrimPrefix(event, "Hard"), event, time.Now().Format(time.RFC3339), n.Deliveries[0].ID.String())
	res, err := testkit.Client.Post(strings.Replace(s.URL(), "://", "://user:"+drillReceiptSecret+"@", 1)+"/v1/receipts/email.news", "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode >= http.StatusMultipleChoices {
		t.Fatalf("post a receipt: %s", res.Status)
	}
}
